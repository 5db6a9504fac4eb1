// PKG/NAME/versions?base=A&head=B: compares two tags or digests. Vulnerabilities and components are compared on all
// platforms that both have. Files, layers and the configuration are compared on the one that `platform` selects.
import {api, choice, el, field, notice, size, t, tabs} from "./core.js";
import {tile} from "./chart";
import {boundedTable, changeCell, fileChanges, scanChanges, section, sizeChange} from "./changes";
import {commitRange} from "./commits";
import {imagesOf, platformName, stepText, withParameters} from "./platforms";
import {texts} from "../text/compare";

/** @typedef {Required<Api.VersionContents>} Contents */
/** @typedef {ReturnType<typeof import("./listing.js").packageHere>} Here */
/** @typedef {{name: string, contents: Contents, images: ReturnType<typeof imagesOf>}} Side */
/** @typedef {import("./changes.js").Change} Change */

const TAG_PAGES = 10; // that are searched for the previous version
const NAMED_CHANGES = 3; // in the summary of the configuration
const asked = new URLSearchParams(location.search);

/** @param {Here} here @param {number} id @returns {Promise<Contents>} */
const loadContents = async (here, id) => (await api(`${here.path}/versions/${id}/contents?include=version`)).data;

/** Loads a version and lists its images by platform. @param {Here} here @param {string} reference @returns {Promise<Side | null>} */
async function loadSide(here, reference) {
	if (!/^(\w[\w.-]{0,127}|sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/.test(reference)) return null;
	const [version] = (await api(`${here.path}/versions?${reference.includes(":") ? "digest" : "tag"}=${reference}`)).data;
	if (version === undefined) return null;
	const contents = await loadContents(here, version.id);
	return {name: reference.includes(":") ? reference.slice(7, 19) : reference, contents, images: imagesOf(contents)};
}

/** @param {unknown} before @param {unknown} after @returns {Change} */
function changeOf(before, after) {
	if (before === undefined) return "added";
	if (after === undefined) return "removed";
	return before === after ? "same" : "changed";
}

/**
 * The names of the entries that differ, and their table.
 * @param {string} title @param {Contents[]} both @param {(one: Contents) => [string, unknown][]} entriesOf
 */
function entryDifferences(title, both, entriesOf) {
	const text = (/** @type {unknown} */ value) => (typeof value === "string" ? value : JSON.stringify(value));
	const [before, after] = both.map(one => new Map(entriesOf(one).map(([key, value]) => [key, text(value)])));
	const keys = [...new Set([...before.keys(), ...after.keys()])].sort();
	const cell = (/** @type {string} */ label, /** @type {string | undefined} */ value) =>
		el("td", {"data-label": value !== undefined && label}, el("code", null, value));
	const row = (/** @type {string} */ key) =>
		el(
			"tr",
			null,
			changeCell(changeOf(before.get(key), after.get(key))),
			el("td", null, el("code", null, key)),
			cell(texts.base, before.get(key)),
			cell(texts.head, after.get(key)),
		);
	const changed = keys.filter(key => before.get(key) !== after.get(key));
	const headings = [texts.change, t.name, texts.base, texts.head];
	return {changed, view: keys.length > 0 && section(title, boundedTable(headings, changed, row))};
}

/** @param {Contents} contents @returns {[string, unknown][]} */
function configEntries({config}) {
	return Object.entries(config ?? {}).filter(([key, value]) => !["Env", "Labels"].includes(key) && value !== null);
}

/** @param {Contents} contents @returns {[string, string][]} */
function environmentEntries({config}) {
	return (Array.isArray(config?.Env) ? config.Env : []).map((/** @type {unknown} */ line) => {
		const [name, ...value] = String(line).split("=");
		return [name, value.join("=")];
	});
}

/** Lists the layers of both images in order, with removed layers before those that replace them. @param {Contents[]} both */
function layerDifferences(both) {
	const [before, after] = both.map(({layers, history}) => {
		const steps = new Map(history.map(step => [step.layer, step.created_by]));
		return layers.map((layer, at) => ({...layer, step: stepText(steps.get(at))}));
	});
	const [had, has] = [before, after].map(layers => new Set(layers.map(one => one.digest)));
	/** @param {typeof before[0]} layer @param {Change} change */
	const row = (layer, change) =>
		el(
			"tr",
			null,
			changeCell(change),
			el("td", null, el("code", {title: layer.digest}, layer.digest.slice(7, 19))),
			el("td", {class: "wide"}, el("code", null, layer.step)),
			el("td", {class: "number"}, size(layer.size)),
		);
	const rows = Array.from({length: Math.max(before.length, after.length)}, (_, at) => [
		at < before.length && !has.has(before[at].digest) && row(before[at], "removed"),
		at < after.length && row(after[at], had.has(after[at].digest) ? "same" : "added"),
	]);
	const added = new Map(after.filter(one => !had.has(one.digest)).map(one => [one.digest, one.size]));
	const [old, now] = [before, after].map(layers => layers.reduce((sum, one) => sum + one.size, 0));
	const order = (/** @type {typeof before} */ layers) =>
		layers.map(one => one.digest).filter(digest => had.has(digest) && has.has(digest)).join();
	return section(texts.layers, [
		el("p", null, el("strong", null, texts.size(sizeChange(old, now)))),
		el("p", null, texts.download(size([...added.values()].reduce((sum, bytes) => sum + bytes, 0)))),
		order(before) !== order(after) && notice("warning", texts.reordered),
		boundedTable([texts.change, t.digest, texts.step, [t.size, "number"]], rows.flat().filter(Boolean), made => made),
	]);
}

/** @param {Side[]} sides @param {string[]} names */
function platformDifferences(sides, names) {
	const row = (/** @type {string} */ name) => {
		const [before, after] = sides.map(side => side.images.get(name));
		return el(
			"tr",
			null,
			changeCell(changeOf(before?.digest, after?.digest)),
			el("td", {class: "wide"}, name),
			el("td", {class: "number"}, sizeChange(before?.bytes, after?.bytes)),
		);
	};
	const cut = sides.some(({contents}) => contents.manifest_count > contents.manifests.length);
	return section(t.platforms, [
		boundedTable([texts.change, t.name, [t.size, "number"]], names, row),
		cut && el("p", {class: "quiet"}, texts.firstPlatforms),
	]);
}

/** @param {Contents[]} both */
function configurationDifferences(both) {
	return [
		entryDifferences(texts.configuration, both, one => [["Platform", platformName(one.version.platform)], ...configEntries(one)]),
		entryDifferences(texts.environment, both, environmentEntries),
		entryDifferences(texts.labels, both, one => Object.entries(one.labels)),
		entryDifferences(texts.annotations, both, one => Object.entries(one.annotations)),
	];
}

/**
 * The images of the selected platform, or null if the versions have none in common.
 * @param {Here} here @param {Side[]} sides @param {string[]} names of all platforms
 */
async function selectImages(here, sides, names) {
	const tops = sides.map(side => side.contents);
	if (tops.every(one => one.manifest_count === 0)) return {both: tops};
	const pair = (/** @type {string} */ name) => sides.map(side => side.images.get(name));
	const common = names.filter(name => pair(name).every(image => image?.id && image.kind !== "index"));
	const chosen =
		common.find(name => name === asked.get("platform")) ??
		common.find(name => pair(name)[0]?.digest !== pair(name)[1]?.digest) ??
		common[0];
	if (chosen === undefined) return {both: null, selector: notice("", texts.noCommonPlatform)};
	const both = await Promise.all(pair(chosen).map(image => loadContents(here, Number(image?.id))));
	const selector = choice(texts.platform, common.map(name => [name, name]), chosen, platform => location.assign(withParameters({platform})));
	return {both, chosen, selector: el("label", {class: "part platform"}, texts.platform, selector)};
}

/**
 * The tabs that compare two images. Files are compared only on their tab, because the registry must read all layers.
 * @param {Here} here @param {Side[]} sides
 * @returns {Promise<Record<string, {summary: string | null, detail?: any, draw: () => any}>>}
 */
async function imageTabs(here, sides) {
	const tops = sides.map(side => side.contents),
		names = [...new Set(sides.flatMap(side => [...side.images.keys()]))];
	const {both, chosen, selector} = await selectImages(here, sides, names);
	const index = tops.every(one => one.manifest_count > 0)
		? [entryDifferences(texts.indexAnnotations, tops, one => Object.entries(one.annotations))]
		: [];
	const entries = both ? configurationDifferences(both) : [],
		changed = [...entries, ...index].flatMap(one => one.changed);
	const layers = (both ?? []).map(one => one.layers.map(layer => layer.digest)),
		[had, has] = layers.map(digests => new Set(digests)),
		sizes = new Map((both ?? []).flatMap(one => one.layers).map(layer => [layer.digest, layer.size]));
	return {
		layers: {
			summary: both && texts.layerCounts(sizes.size - had.size, sizes.size - has.size),
			detail: chosen,
			draw: () => [selector && platformDifferences(sides, names), selector, both && layerDifferences(both)],
		},
		files: {
			summary: both && (layers[0].join() === layers[1].join() ? texts.sameLayers : texts.openFiles),
			detail: chosen,
			draw: () => [selector, both && fileChanges(`${here.path}/versions/${both[1].id}`, both[0].id,
				[...sizes.values()].reduce((sum, bytes) => sum + bytes, 0))],
		},
		configuration: {
			summary: both && texts.changed(changed.length),
			detail: [chosen, changed.slice(0, NAMED_CHANGES).join(", ") + (changed.length > NAMED_CHANGES ? ", …" : "")]
				.filter(Boolean).join(": "),
			draw: () => [index.map(one => one.view), selector, entries.map(one => one.view)],
		},
	};
}

/** A summary of all tabs, the verdict, and the tab that the URL selects. @param {Here} here @param {Side[]} sides */
async function differences(here, sides) {
	const [base, head] = sides;
	if (base.contents.name === head.contents.name) return [notice("good", texts.identical)];
	/** @type {Promise<Record<string, any>>} */
	const scanned = scanChanges(`${here.path}/versions/${head.contents.id}`, base.contents.id,
		{base: base.name, head: head.name})
		.catch(error => ({verdict: notice("warning", texts.scansFailed, error.message)}));
	const [{verdict, summaries, ...scans}, images, commits] =
		await Promise.all([scanned, imageTabs(here, sides), commitRange(here.path, base.contents, head.contents)]);
	const keys = Object.keys({...scans, ...images}),
		tab = keys.find(key => key === asked.get("tab")) ?? (summaries ? keys[0] : "layers");
	const tiles = keys.map(key =>
		tile(texts.tabs[key], summaries?.[key] ?? images[key]?.summary ?? texts.notCompared, withParameters({tab: key}),
			images[key]?.detail && el("bdi", {class: "quiet"}, images[key].detail)));
	const bar = tabs(texts.title, tab, keys.map(key => [key, withParameters({tab: key}), texts.tabs[key]]));
	return [el("div", {class: "tiles compared"}, tiles), commits, verdict, bar,
		el("div", {class: "tidy differences"}, scans[tab] ?? images[tab].draw())];
}

/**
 * The longest tag of the version that was tagged before `head`, because `1.2.1` says more than `1.2`.
 * @param {Api.PackageTag[]} tags the most recently updated first @param {Side} head
 */
function previousTag(tags, head) {
	const at = tags.findLastIndex(tag => tag.digest === head.contents.name),
		before = at < 0 ? undefined : tags[at + 1];
	return tags.filter(tag => tag.digest === before?.digest).map(tag => tag.name).sort((a, b) => b.length - a.length).find(name => name !== "latest") ?? before?.name;
}

/** A page of tags without those of signatures, the most recently updated first. @param {Here} here @param {number} page */
async function loadTags(here, page) {
	const {data, last} = await api(`${here.path}/tags?sort=updated&per_page=100${page > 1 ? `&page=${page}` : ""}`);
	return {ordinary: /** @type {Api.PackageTag[]} */ (data).filter(tag => !/^sha\d+-/.test(tag.name)), last};
}

/** @param {Here} here @param {Awaited<ReturnType<typeof loadTags>>} first @param {Side} head */
async function findPreviousTag(here, {ordinary, last}, head) {
	const tags = [...ordinary],
		isTagged = head.contents.version.metadata.container.tags.length > 0;
	for (let page = 2; isTagged && page <= Math.min(last, TAG_PAGES) && !previousTag(tags, head); page++) tags.push(...(await loadTags(here, page)).ordinary);
	return previousTag(tags, head);
}

/** @param {Here} here */
export async function comparison(here) {
	const references = ["base", "head"].map(key => asked.get(key)?.trim() ?? "");
	const [sides, tags] = await Promise.all([
		Promise.all(references.map(reference => loadSide(here, reference))),
		loadTags(here, 1),
	]);
	const previous = references[0] === "" && sides[1] !== null && (await findPreviousTag(here, tags, sides[1]));
	if (previous) {
		references[0] = previous;
		sides[0] = await loadSide(here, previous);
		history.replaceState(null, "", withParameters({base: previous}));
	}
	const input = (/** @type {"base" | "head"} */ id, /** @type {number} */ at) => {
		const side = sides[at];
		return field(
			texts[id],
			el("input", {id, name: id, value: references[at], list: "known-tags", required: true, maxlength: "200", spellcheck: "false", autocomplete: "off"}),
			side !== null
				? el("p", {class: "hint"}, el("a", {href: here.below(side.contents.id)}, side.contents.name.slice(0, 19)))
				: el("p", {class: references[at] === "" ? "hint" : "hint wrong"}, references[at] === "" ? texts.how : texts.notFound),
		);
	};
	return [
		el("div", {class: "title"}, el("h2", null, texts.title)),
		el(
			"form",
			{class: "compare"},
			input("base", 0),
			input("head", 1),
			asked.has("tab") && el("input", {type: "hidden", name: "tab", value: asked.get("tab")}),
			el("button", {type: "submit", class: "main"}, texts.compare),
			el("a", {class: "button", href: withParameters({base: references[1], head: references[0]})}, texts.swap),
			el("datalist", {id: "known-tags"}, tags.ordinary.map((/** @type {Api.PackageTag} */ tag) => el("option", {value: tag.name}))),
		),
		...(sides.includes(null) ? [] : await differences(here, /** @type {Side[]} */ (sides))),
	];
}
