// The parts of a comparison that the gateway computes: the verdict, vulnerabilities, components and files.
import {api, badge, count, el, fill, loadInto, notice, progressBar, size, t, table} from "./core.js";
import {tile} from "./chart";
import {affectedLink, vulnerabilityCell} from "./findings";
import {foldText, readLines} from "./layer";
import {severityBadge, severityBar, severityNames, severityText} from "./trust_marks";
import {texts} from "../text/changes";

/** @typedef {"added" | "removed" | "changed" | "same"} Change */
/** @typedef {Required<Api.FileChangeLine>} FileLine */

const FIRST_ROWS = 15;
const MORE_ROWS = 500;
const AUTOMATIC_BYTES = 300e6; // larger images are read only on request

/** @param {string[]} list the first entries @param {number} total */
const enumeration = (list, total) =>
	(total > list.length ? [...list, t.andMore(total - list.length)] : list).join(", ");

/** @param {string} title @param {any} content @param {string} [id] */
export function section(title, content, id) {
	return el("section", {class: "part tidy", id}, el("h2", null, title), content);
}

/** @param {Change} change */
export function changeCell(change) {
	const tone = /** @type {const} */ ({added: "good", removed: "danger", changed: "warning", same: ""})[change];
	return el("td", null, badge(texts.changes[change], tone));
}

/** "12 MB → 14 MB (+2 MB)" @param {number | null | undefined} before @param {number | null | undefined} after */
export function sizeChange(before, after) {
	if (typeof before !== "number" || typeof after !== "number" || before === after) {
		const known = after ?? before;
		return typeof known === "number" ? size(known) : "";
	}
	return `${size(before)} → ${size(after)} (${after > before ? "+" : "−"}${size(Math.abs(after - before))})`;
}

/**
 * A table that shows its first rows, and more on request.
 * @template Item
 * @param {Parameters<typeof table>[0]} headings @param {Item[]} items @param {(item: Item) => any} row
 * @param {number} [total] if the items are only the first ones
 */
export function boundedTable(headings, items, row, total = items.length) {
	if (total === 0) return el("p", {class: "quiet"}, texts.noDifferences);
	const place = el("div", {class: "tidy", tabindex: "-1"});
	const draw = (/** @type {number} */ shown) => {
		const click = () => {
			draw(shown + MORE_ROWS);
			place.focus({preventScroll: true});
		};
		fill(
			place,
			table(headings, items.slice(0, shown).map(row), {class: "rows diff"}),
			items.length > shown
				? el("div", null, el("button", {type: "button", click}, texts.showMore(count(total - shown))))
				: total > items.length && el("p", {class: "quiet"}, t.andMore(total - items.length)),
		);
	};
	draw(FIRST_ROWS);
	return place;
}

/** @param {Api.VersionComparison} comparison @param {Record<string, string>} names of both sides */
function verdictNotice({verdict, gaps, policy, vulnerabilities}, names) {
	const tone = /** @type {const} */ ({better: "good", same: "", mixed: "warning", worse: "danger", incomplete: "warning", unknown: ""})[verdict];
	const reasons = gaps.map(({side, code, platforms}) => el("li", null, el("bdi", null, names[side]), texts.gaps[code], platforms.join(", ")));
	const [fixed, introduced] = [vulnerabilities?.fixed, vulnerabilities?.introduced].map(one =>
		/** @type {Record<string, number>} */ (one?.counts ?? {}));
	// A mixed result is good if it introduces only minor vulnerabilities, and fixes a more severe one.
	const worst = Object.keys(severityNames).find(severity => fixed[severity] + introduced[severity] > 0) ?? "";
	const improves = verdict === "mixed" && gaps.length === 0 &&
		[worst, "high", "unknown"].every(one => !introduced[one]);
	const described = (/** @type {"fixed" | "introduced"} */ key) =>
		texts.described(vulnerabilities?.[key].total ?? 0, severityText({fixed, introduced}[key]));
	const made = notice(
		policy === "refused" ? "danger" : improves ? "good" : tone,
		el("strong", null, texts.verdict(verdict, names.head, described("fixed"), described("introduced"))),
		policy === "refused" && el("p", null, texts.refused(names.head)),
		reasons.length > 0 && [el("p", null, texts.notCompared), el("ul", {class: "violations"}, reasons)],
	);
	made.classList.add("verdict");
	return made;
}

/**
 * The verdict, and the vulnerabilities and components that differ.
 * @param {string} path of the newer version @param {number} base @param {Record<string, string>} names of both sides
 */
export async function scanChanges(path, base, names) {
	/** @type {Api.VersionComparison} */
	const comparison = (await api(`${path}/comparison?base=${base}`)).data;
	const {vulnerabilities, components, gaps, images} = comparison;
	const verdict = verdictNotice(comparison, names);
	if (!vulnerabilities || !components)
		return comparison.policy === "refused" ? {verdict} : {vulnerabilities: verdict};
	/** @type {Record<string, string>} */
	const titles = {...texts.kinds, ...(gaps.length > 0 && {fixed: texts.notReported})};
	const only = (/** @type {string[]} */ platforms) =>
		platforms.length < images.length && el("span", {class: "detail"}, texts.onlyOn(platforms.join(", ")));
	const findingRow = (/** @type {Api.VulnerabilityChanges["items"][0]} */ one) =>
		el(
			"tr",
			null,
			el("td", null, severityBadge(one.severity)),
			vulnerabilityCell(one),
			el("td", {class: "wraps"}, el("bdi", null, enumeration(one.components, one.component_count)),
				only(one.platforms)),
			el("td", {class: "links"}, affectedLink(one.id)),
		);
	const componentRow = (/** @type {(typeof components.items)[0]} */ one) =>
		el(
			"tr",
			null,
			changeCell(one.change),
			el("td", {class: "wraps"}, el("bdi", {class: "name"}, one.name), only(one.platforms)),
			el("td", {class: "wraps"},
				el("code", null, [enumeration(one.before, one.before_count), enumeration(one.after, one.after_count)]
					.filter(Boolean).join(" → "))),
			el("td", {class: "quiet minor"}, el("bdi", null, one.type)),
		);
	const kinds = /** @type {const} */ (["introduced", "fixed", "remaining"]).map(key => ({key, ...vulnerabilities[key]}));
	const findingTable = (/** @type {(typeof kinds)[0]} */ {items, total}) =>
		boundedTable([texts.severity, texts.vulnerability, texts.component, ""], items, findingRow, total);
	const tiles = kinds.map(({key, total, counts}) =>
		tile(titles[key], count(total), total > 0 ? `#${key}` : null,
			el("div", null, severityBar(/** @type {Record<string, number>} */ (counts)))),
	);
	return {
		verdict,
		summaries: {
			vulnerabilities: texts.summary(vulnerabilities.introduced.total, vulnerabilities.fixed.total, gaps.length > 0),
			components: texts.changed(components.total),
		},
		vulnerabilities: [el("div", {class: "tiles"}, tiles),
			kinds.map(kind => kind.total > 0 && section(titles[kind.key], findingTable(kind), kind.key))],
		components: section(texts.components, boundedTable([texts.change, texts.component, texts.version,
			[t.type, "minor"]], components.items, componentRow, components.total), "components"),
	};
}

/** What differs besides the size. @param {FileLine} line */
function fileDetails({before, after}) {
	if (!before || !after) return (after ?? before)?.link && `→ ${(after ?? before)?.link}`;
	const [old, now] = [before, after].map(({type, mode, uid, gid, link}) => [texts.types[type], link, mode.toString(8).padStart(4, "0"), `${uid}:${gid}`]);
	return old.flatMap((value, at) => (value === now[at] || !value || !now[at] ? [] : `${value} → ${now[at]}`)).join(", ");
}

/** @param {FileLine} line */
function fileRow(line) {
	const [before, after] = [line.before, line.after].map(file => (file?.type === "file" ? file.size : null));
	return el(
		"tr",
		null,
		changeCell(/** @type {Change} */ (line.type)),
		el("td", {class: "wide"}, el("code", null, el("bdi", null, line.path)), el("span", {class: "detail"}, el("bdi", null, fileDetails(line)))),
		el("td", {class: "number"}, sizeChange(before, after)),
	);
}

/** @param {FileLine[]} lines @param {FileLine} end */
function fileTable(lines, {added, removed, changed}) {
	const total = added + removed + changed,
		place = el("div");
	if (total === 0) return el("p", {class: "quiet"}, texts.sameFiles);
	const draw = () => {
		const words = foldText(filter.value.trim()),
			found = lines.filter(line => foldText(line.path).includes(words));
		if (found.length === 0) return fill(place, el("p", {class: "quiet"}, texts.noListedFile));
		fill(place, boundedTable([texts.change, texts.path, [t.size, "number"]], found, fileRow, words === "" ? total : found.length));
	};
	const filter = el("input", {type: "search", "aria-label": texts.filter, placeholder: texts.filter, input: draw});
	draw();
	return [
		el("div", {class: "tools"}, el("span", null, texts.fileCounts(count(added), count(removed), count(changed))), total > FIRST_ROWS && filter),
		total > lines.length && notice("warning", texts.firstFiles(count(lines.length))),
		place,
	];
}

/**
 * The files that differ between two images.
 * @param {string} path of the newer image @param {number} base @param {number} bytes of the layers that must be read
 */
export function fileChanges(path, base, bytes) {
	const place = el("div", {class: "tidy"});
	const start = (/** @type {string} */ why) => [el("p", {class: "quiet"}, why), el("div", null, el("button", {type: "button", click: run}, texts.compareFiles))];
	const run = () =>
		loadInto(place, async () => {
			const abort = new AbortController(),
				bar = progressBar(texts.reading, 0, Math.max(bytes, 1));
			/** @type {FileLine[]} */
			const lines = [];
			fill(place, bar, el("div", {class: "tools"}, el("span", {class: "quiet"}, texts.reading), el("button", {type: "button", click: () => abort.abort()}, t.cancel)));
			const visit = (/** @type {FileLine} */ line) => (line.type === "progress" ? (bar.value = line.bytes) : lines.push(line));
			try {
				return fileTable(lines, await readLines(`/api/v3/${path}/file-changes?base=${base}`, visit, abort.signal));
			} catch (error) {
				if (abort.signal.aborted) return start(texts.canceled);
				throw Object.assign(/** @type {Error} */ (error), {message: texts.filesFailed(/** @type {Error} */ (error).message)});
			}
		});
	if (bytes <= AUTOMATIC_BYTES) run();
	else fill(place, start(texts.large(size(bytes))));
	return section(texts.files, place, "files");
}
