// PKG/NAME/ID: a version, with the tabs that `tab` selects. For an index, `platform` selects one of its images.
import {
	ago,
	api,
	ApiError,
	card,
	changeDialog,
	choice,
	command,
	count,
	el,
	fill,
	icon,
	loadInto,
	notice,
	nullIfNotFound,
	page,
	showDialog,
	showInfo,
	size,
	t,
	tabs,
	untilChanged,
	whileBusy,
} from "./core.js";
import {artifactView, foreignSize} from "./artifact";
import {chosenClient, clientSetup, commandLine, pullCommand, registry} from "./commands";
import {commitFact} from "./commits";
import {kindName, missingPage, packageHeader, packageHere, platformsOf, releaseTag, sizeOf, tagsOf} from "./listing";
import {digestInTag, hasTrust, statusNotices, versionMarks} from "./marks";
import {imagesOf, isAttachment, platformName, stepText, withParameters} from "./platforms";
import {pulls} from "./pulls";
import {passedBadge, trustMarks} from "./trust_marks";
import {texts} from "../text/version";

/** @typedef {Required<Api.VersionContents> & {version: Required<Api.PackageVersion>}} Contents */
/**
 * `image` is the version itself, or one image of an index. `platform` is that image's name, and `selected` says whether
 * the user chose it. Otherwise the page is about all platforms, and shows the image only where it needs one.
 * @typedef {{contents: Contents, image: Contents | null, platform: string | null, selected: boolean, tag: string | undefined,
 *   state: import("./core.js").Session}} View
 */

const here = packageHere(true),
	about = untilChanged(() => api(`${here.path}?include=viewer`).then(({data}) => data, () => null)),
	header = () => about().then(loaded => loaded && packageHeader(here, "versions", loaded));
about(); // in parallel with the version
const {full, path, below} = here;
const reference = `${registry}/${full}`;
const id = location.pathname.replace(/.*\//, "");
const asked = new URLSearchParams(location.search);
const TABS = ["overview", "vulnerabilities", "layers", "files", "attachments", "pulls"];
const tab = TABS.find(one => one === asked.get("tab")) ?? (asked.has("files") ? "files" : "overview");
const needsImage = tab === "layers" || tab === "files";
const STEPS_MAX = 500;
const ATTACHED_MAX = 30; // in the response
const SOCI_IMAGE = "com.amazon.soci.image-manifest-digest";
const KEYLESS = "--certificate-identity IDENTITY --certificate-oidc-issuer ISSUER";

/** @param {string} title @param {any} content */
function section(title, content) {
	return content && el("section", {class: "part tidy"}, el("h2", null, title), content);
}

/** @param {Api.PackageVersion} version */
async function addTag(version) {
	const {moveTag} = await import("./tag_force.js");
	const input = el("input", {
		id: "tag",
		required: true,
		maxlength: "128",
		pattern: "[A-Za-z0-9_][A-Za-z0-9_.\\-]*",
		title: texts.tagRule,
	});
	const content = [
		statusNotices(version, ["held", "update_waiting"]),
		el("p", null, t.addTagWhy),
		el("div", {class: "field"}, el("label", {for: "tag"}, t.tag), input),
	];
	const send = (more = {}) =>
		api(`${path}/tags/${encodeURIComponent(input.value)}`, {method: "PUT", body: {version_id: Number(id), ...more}});
	showDialog(t.addTag, content, t.addTag, () => moveTag(send));
}

/** @param {string} tag @param {string} digest of the version on this page */
function removeTag(tag, digest) {
	/** @type {typeof api} */
	const call = (...request) => api(...request).catch(error => {
		throw error.status === 409 ? new ApiError(texts.tagMoved(tag), 409) : error;
	});
	const change = {method: "DELETE", path: `${path}/tags/${encodeURIComponent(tag)}?base_digest=${digest}`};
	changeDialog(t.removeTag(tag), null, t.remove, change, {call});
}

/** @param {Required<Api.PackageVersion>} version @param {boolean} changes */
function tags(version, changes) {
	const {role, actions} = version.viewer,
		immutable = new Set(version.immutable_tags);
	return el(
		"ul",
		{class: "chips"},
		tagsOf(version).map(tag =>
			el(
				"li",
				null,
				el("a", {href: `${below("versions")}?tag=${encodeURIComponent(tag)}#history`, title: t.historyOf(tag)}, tag),
				immutable.has(tag) && el("span", {role: "img", "aria-label": texts.immutable, title: texts.immutable}, icon("lock")),
				role === "admin" &&
					!immutable.has(tag) &&
					changes &&
					el(
						"button",
						{type: "button", "aria-label": t.removeTag(tag), click: () => removeTag(tag, version.name)},
						"×",
					),
			),
		),
		actions.tag.allowed && el("li", {class: "add"}, el("button", {type: "button", click: () => addTag(version)}, t.addTag)),
	);
}

/** @param {Contents} contents @param {string | null} selected */
function platforms(contents, selected) {
	const rows = [...imagesOf(contents)].map(([name, one]) => {
		const label = name.startsWith("#") && one.kind ? `${t.kinds[one.kind]} ${name}` : name,
			page = one.id === null ? null : below(one.id);
		const href = one.kind === "image" ? withParameters({platform: name}) : page;
		return el(
			"tr",
			{"data-row": true},
			el("td", {class: "wide"}, page ? el("a", {class: "name", href, "aria-current": name === selected && "true"}, label) : [label, one.kind === null && ` · ${t.notHere}`]),
			el("td", {class: "minor"}, el(page ? "a" : "span", {href: page, title: one.digest}, el("code", null, one.digest.slice(7, 19)))),
			el("td", {class: "number"}, one.bytes !== null && size(one.bytes)),
		);
	});
	return (
		contents.manifest_count > 0 && [
			rows.length > 0 && el("table", {class: "rows"}, el("tbody", null, rows)),
			contents.manifest_count > contents.manifests.length &&
				el("p", {class: "quiet"}, t.andMore(contents.manifest_count - contents.manifests.length)),
		]
	);
}

/**
 * The build steps with the layers that they created, followed by the layers that the history does not explain.
 * @param {Contents} contents
 */
function layersTab({layers, history}) {
	const most = Math.max(1, ...layers.map(one => one.size)),
		explained = new Set(history.map(step => step.layer));
	const steps = [
		...history.map(step => ({text: stepText(step.created_by ?? step.comment), at: step.layer})),
		...layers.map((layer, at) => ({text: layer.title ?? layer.digest.slice(0, 19), at})).filter(({at}) => !explained.has(at)),
	];
	const item = (/** @type {(typeof steps)[0]} */ {text, at}) =>
		el(
			"li",
			{class: at === null && "quiet"},
			el("code", null, text),
			at !== null && [
				el("meter", {max: most, value: layers[at].size, "aria-label": t.size}),
				el("span", {class: "number"}, size(layers[at].size)),
				el("a", {href: withParameters({tab: "files", files: String(at + 1)}), title: layers[at].digest}, texts.layerFiles(at + 1)),
			],
		);
	return [
		el("p", {class: "quiet"}, texts.layerTotal(layers.length, size(layers.reduce((sum, one) => sum + one.size, 0)))),
		steps.length > 0 && el("ol", {class: "steps"}, steps.slice(0, STEPS_MAX).map(item)),
		steps.length > STEPS_MAX && el("p", {class: "quiet"}, t.andMore(steps.length - STEPS_MAX)),
	];
}

/** @param {unknown} value @returns {string[]} */
function lines(value) {
	if (value === null || value === undefined || value === "") return [];
	if (Array.isArray(value)) return value.map(String);
	return typeof value === "object" ? Object.keys(value) : [String(value)];
}

/** @param {[string, unknown][]} entries */
function definitions(entries) {
	const rows = entries.slice(0, 200).map(([key, text]) => [el("dt", null, key), el("dd", null, el("code", null, text))]);
	return rows.length > 0 && el("dl", {class: "config"}, rows);
}

/** The runtime configuration. @param {Api.VersionContents} contents @returns {[string, string][]} */
function configEntries({config}) {
	return ["Entrypoint", "Cmd", "WorkingDir", "User", "ExposedPorts", "Volumes", "Env"].flatMap(key => {
		const text = lines(config?.[key]).join(["Entrypoint", "Cmd"].includes(key) ? " " : "\n");
		return text === "" ? [] : [[key, text]];
	});
}

/** @param {Api.PackageVersion[]} versions @param {HTMLElement[]} [more] rows */
function attachmentTable(versions, more = []) {
	const rows = versions.map(one =>
		el(
			"tr",
			{"data-row": true},
			el(
				"td",
				{class: "wide"},
				el("a", {class: "name", href: below(one.id)}, kindName(one)),
				" ",
				one.subject === null ? texts.tagFormat : one.artifact_type,
			),
			el("td", {class: "time"}, ago(one.created_at, "short")),
			el("td", {class: "time minor"}, one.pushed_by?.login),
		),
	);
	return rows.length + more.length > 0 && el("table", {class: "rows"}, el("tbody", null, rows, more));
}

/** The signatures, and the commands that verify them. @param {string} digest @param {Api.PackageVersion[]} all */
function signatures(digest, all) {
	const image = `${reference}@${digest}`,
		isNotary = (/** @type {Api.PackageVersion} */ one) => one.artifact_type === "application/vnd.cncf.notary.signature";
	return (
		all.length > 0 &&
		el(
			"div",
			null,
			attachmentTable(all),
			el("p", {class: "quiet below"}, texts.verify),
			!all.every(isNotary) && [
				command(commandLine("cosign verify", `--key cosign.pub --insecure-ignore-tlog ${image}`)),
				command(commandLine("cosign verify", `${KEYLESS} ${image}`)),
			],
			all.some(isNotary) && command(commandLine("notation verify", image)),
		)
	);
}

/** The attachments that an index lists. @param {Contents} contents */
const listedAttachments = ({manifests}) => manifests.filter(one => isAttachment(one) && one.version_id !== null);

/** @param {View} view @param {any} report @param {any} notices links to the indexes that list it */
function attachmentsTab({contents, image, selected}, report, notices) {
	const subjects = selected && image ? [contents, image] : [contents],
		attached = subjects.flatMap(one => one.attached);
	const names = new Map([...imagesOf(contents)].map(([name, one]) => [one.digest, name]));
	const label = (/** @type {string | null} */ kind) => (kind === "attestation" ? t.kinds.attestation : "SOCI");
	const listed = listedAttachments(contents).map(one =>
		el(
			"tr",
			{"data-row": true},
			el(
				"td",
				{class: "wide", colspan: "3"},
				el("a", {class: "name", href: below(Number(one.version_id))}, label(one.kind)),
				" ",
				names.get(one.annotations["vnd.docker.reference.digest"] ?? one.annotations[SOCI_IMAGE]),
			),
		),
	);
	return [
		report,
		subjects.map(one => section(one === contents ? texts.signatures : texts.platformSignatures, signatures(one.name, one.attached.filter(item => item.kind === "signature")))),
		section(t.attached, attachmentTable(attached.filter(one => one.kind !== "signature"), listed)),
		subjects.some(one => one.attached.length >= ATTACHED_MAX) && notice("", texts.firstAttached(ATTACHED_MAX)),
		contents.version.parents.length > 0 ? section(texts.indexAttachments, [el("p", null, texts.indexAttachmentsWhy), notices])
			: attached.length + listed.length === 0 && el("div", {class: "empty"}, icon("link"), el("h2", null, texts.noAttachments), el("p", null, texts.noAttachmentsWhy)),
	];
}

/** The image that this version is attached to, and the first indexes that list it. @param {Api.PackageVersion} version */
async function relativesOf(version) {
	const subject = version.subject ?? (version.kind === "image" ? null : tagsOf(version).map(digestInTag).find(Boolean));
	const find = async (/** @type {string} */ digest) => {
		const [found] = (await api(`${path}/versions?digest=${digest}`)).data;
		const tag = found && tagsOf(found)[0],
			label = tag ?? digest.slice(0, 19);
		return {tag, link: [" ", found ? el("a", {href: below(found.id)}, label) : label]};
	};
	const {parents} = version;
	const [image, indexes] = await Promise.all([subject ? find(subject) : null, Promise.all(parents.slice(0, 5).map(find))]);
	const notices = [
		image && notice("", texts.attachedTo(kindName(version)), ...image.link),
		parents.length > 0 && notice("", texts.partOf, ...indexes.flatMap(one => one.link), parents.length > 5 && ` ${t.andMore(parents.length - 5)}`),
	];
	return {notices, parentTag: indexes.find(one => one.tag)?.tag};
}

/** @param {string} [tag] */
function copyButton(tag) {
	const ask = async () => (await import("./copy.js")).copyDialog(`${path}/versions/${id}`, here.owner, tag);
	return el("button", {type: "button", click: () => ask()}, texts.copyTo);
}

/** The lists of blocks that the viewer can change, or "". @param {import("./core.js").Session} state */
const blockScopes = ({user, owned_organizations}) => ({
	owner: here.owner === user?.login ? "user" : owned_organizations.includes(here.owner) ? `orgs/${here.owner}` : "",
	site: user?.elevation ? "admin" : "",
});

/** The package's other admins learn whom to ask. @param {View} view */
function blockButton({contents, image, platform, selected, state}) {
	const part = selected && image && platform ? {name: platform, digest: image.name} : undefined;
	if ((part && image ? image : contents).block) return false;
	const scopes = Object.values(blockScopes(state)).filter(Boolean);
	const ask = async () => scopes.length === 0 ? showInfo(texts.blockTitle, el("p", null, texts.askOwner(here.owner)))
		: (await import("./blocks.js")).addBlocks(scopes, contents.name, part);
	return (scopes.length > 0 || contents.version.viewer.role === "admin") &&
		el("button", {type: "button", click: ask}, texts.block);
}

/**
 * The version's status, each condition with the way to change it. The trust report explains a policy's verdict.
 * @param {Required<Api.PackageVersion>} version @param {import("./core.js").Session} state
 */
function statusOf(version, state) {
	const scopes = blockScopes(state),
		admin = version.viewer.role === "admin";
	/** @param {Api.VersionCondition} one */
	const lift = ({scope, digest}) => {
		const list = scopes[scope === "site" ? "site" : "owner"];
		if (!list) return admin && el("p", null, scope === "site" ? texts.askSite : texts.askOwner(here.owner));
		const ask = async () => (await import("./blocks.js")).liftBlock(list, digest ?? "");
		return state.read_only === null && el("p", {class: "below"},
			el("button", {type: "button", click: ask}, texts.lift));
	};
	/** Only those who can change a policy see the reasons of its exceptions. @param {Api.VersionCondition} one */
	const exception = ({scope, digest}) => {
		const [resource, href] = scope === "package" ? [admin && path, below("policy")]
			: [scopes.owner, `${scopes.owner === "user" ? "" : `/organizations/${here.owner}`}/settings/policy`];
		if (!resource) return null;
		const reason = el("div");
		if (digest) loadInto(reason, async () => {
			/** @type {Api.PolicyException[]} */
			const all = (await api(`${resource}/policy`)).data.exceptions ?? [];
			return all.filter(one => one.digest === digest).map(one => el("p", null, texts.reason, el("bdi", null, one.reason)));
		});
		return [reason, el("a", {href}, texts.changePolicy)];
	};
	const holds = () => admin && el("a", {href: below("storage")}, texts.changeHolds);
	/** @type {Record<string, (one: Api.VersionCondition) => any>} */
	const actions = {
		blocked: one => [one.digest !== version.name && el("p", null, texts.blockOf, el("code", null, one.digest?.slice(0, 19))), lift(one)],
		exempted: exception,
		held: holds,
	};
	const reported = hasTrust(version) && !needsImage && tab !== "attachments"
		? ["refused", "checking", "audit", "spared", "grace", "partly_scanned"] : [];
	return statusNotices(version, ["update_waiting", ...reported], one => actions[one.state]?.(one));
}

/** @param {Api.PackageVersion} version */
function deleteButton(version) {
	const ask = async () =>
		(await import("./deletion.js")).deletion(path, [version], () => false, () => location.assign(below("versions")));
	const click = () => whileBusy(button, ask);
	const button = el("button", {type: "button", class: "danger", click}, t.deleteChosen(0));
	return button;
}

/** @param {View} view */
function facts({contents, image, selected}) {
	const {version, downloads} = contents;
	const rows = [
		[t.digest, el("code", null, version.name)],
		[texts.platformDigest, selected && image ? el("a", {href: below(image.id)}, el("code", null, image.name)) : null],
		commitFact(image, contents),
		[t.pushed, [ago(version.created_at), version.pushed_by && ` · ${version.pushed_by.login}`]],
		[version.platforms.length > 0 ? t.platforms : t.type, platformsOf(version)],
		[t.size, [sizeOf(selected && image ? image.version : version), foreignSize(image ?? contents)]],
		[t.pullsInMonth, pulls(downloads)],
		[t.lastPull, version.last_downloaded_at && ago(version.last_downloaded_at)],
	].filter(([, content]) => content !== null);
	const items = rows.map(([title, content]) => el("div", null, el("dt", null, title), el("dd", null, content)));
	return el("aside", null, card(t.details, [el("dl", null, items), el("a", {href: `/api/v3/${path}/versions/${id}/manifest`}, t.manifest)]));
}

/** @param {View} view @param {any} report @param {any} notices */
function overviewTab(view, report, notices) {
	const {contents, image, platform, selected, tag, state} = view,
		{version} = contents;
	const titled = (/** @type {string} */ title) => (platform ? `${title} · ${platform}` : title);
	const client = chosenClient(),
		release = releaseTag([tag, ...tagsOf(version)]);
	const byTag = (/** @type {string | undefined} */ name) => name !== undefined &&
		command(pullCommand(client, `${reference}:${name}`, (selected && image?.version.platform) || {}));
	const usage = artifactView(here, version, tag, contents) ?? el(
		"div",
		null,
		byTag(release),
		command(pullCommand(client, `${reference}@${selected && image ? image.name : version.name}`)),
		tag !== release && byTag(tag),
		clientSetup(client),
	);
	return el(
		"div",
		{class: "columns"},
		el(
			"div",
			null,
			notices,
			tags(version, state.read_only === null),
			usage,
			report,
			section(t.platforms, platforms(contents, selected ? platform : null)),
			image && section(titled(texts.configuration), definitions(configEntries(image))),
			image && section(titled(texts.labels), definitions(Object.entries(image.labels))),
			section(texts.annotations, definitions(Object.entries({...contents.annotations, ...(selected && image?.annotations)}))),
		),
		facts(view),
	);
}

/** The stored images of an index, by platform. @param {Contents} contents */
const choicesOf = contents => [...imagesOf(contents)].filter(([, one]) => contents.manifest_count > 0 && one.kind === "image" && one.id !== null);

/** @param {Contents} contents @param {import("./core.js").Session} state @returns {Promise<View>} */
async function viewOf(contents, state) {
	const {version} = contents,
		names = tagsOf(version).filter(name => version.kind === "image" || digestInTag(name) === null);
	const tag = names.find(name => name === asked.get("tag")) ?? names[0];
	if (contents.manifest_count === 0) return {contents, image: contents, platform: null, selected: false, tag, state};
	const choices = choicesOf(contents),
		named = (/** @type {string | null} */ wanted) =>
			choices.find(([name]) => name === wanted) ?? choices.find(([name]) => name.startsWith(`${wanted}/`));
	const chosen = named(asked.get("platform")),
		[platform = null, entry] = chosen ?? named("linux/amd64") ?? choices[0] ?? [];
	const image = entry && (await api(`${path}/versions/${entry.id}/contents?include=version,attached,trust`)).data;
	return {contents, image: image ?? null, platform, selected: image !== undefined && (chosen !== undefined || needsImage), tag, state};
}

/** @param {View} view @param {string} title @param {HTMLElement} marks */
function titleBar(view, title, marks) {
	const {contents, platform, selected, tag, state} = view,
		{version} = contents;
	/** @type {[string, string][]} */
	const choices = choicesOf(contents).map(([name]) => [name, name]);
	const select = (/** @type {string} */ name) => location.assign(withParameters({tab: asked.has("files") ? tab : asked.get("tab"), platform: name || null, files: null}));
	return el(
		"div",
		{class: "title version-title"},
		el("h2", null, title),
		selected && choices.length > 1 && hasTrust(version) && el("span", {class: "quiet"}, texts.ofAllPlatforms),
		marks,
		choices.length > 0 && choice(texts.platform, needsImage ? choices : [["", texts.allPlatforms], ...choices], selected ? (platform ?? "") : "", select),
		el("a", {class: "button", href: `${below("versions")}?${new URLSearchParams({base: "", head: tag ?? version.name})}`}, texts.compare),
		state.read_only === null && state.user !== null && copyButton(tag),
		state.read_only === null && blockButton(view),
		state.read_only === null && version.viewer.role === "admin" && deleteButton(version),
	);
}

/** @param {View} view */
function tabBar({contents, image, state}) {
	const {version} = contents,
		attached = contents.attached.length + listedAttachments(contents).length,
		more = contents.attached.length >= ATTACHED_MAX || contents.manifest_count > contents.manifests.length;
	/** @type {Record<string, unknown>} */
	const offered = {
		overview: true,
		vulnerabilities: hasTrust(version) && version.trust.scan !== "unsupported",
		layers: image?.kind === "image",
		files: image?.kind === "image" || image?.layers.some(layer => /tar[+.](gzip|zstd)$/.test(layer.media_type ?? "")),
		attachments: true,
		pulls: version.viewer.role === "admin" || state.user?.auditor,
	};
	const label = (/** @type {string} */ key) =>
		texts.tabs[key] + (key === "attachments" && attached > 0 ? ` (${count(attached)}${more ? "+" : ""})` : "");
	return tabs(
		texts.tabs.label,
		tab,
		TABS.filter(key => offered[key] || key === tab).map(key => [key, withParameters({tab: key === "overview" ? null : key, files: null}), label(key)]),
	);
}

/** Draws the verdict of the header. @param {HTMLElement} place @param {Api.PackageVersion} version */
function drawMarks(place, version) {
	const href = withParameters({tab: "vulnerabilities", files: null}),
		passed = version.trust?.policy === "passed" && version.trust.scan === "done" &&
			!version.status?.some(one => ["blocked", "exempted"].includes(one.state));
	fill(
		place,
		hasTrust(version) && [trustMarks(version, href), passed && passedBadge()],
		versionMarks({...version, immutable_tags: []}),
	);
}

/**
 * Loads the tab's part of the trust report. The header and the policy's verdict are those of the whole version, because a
 * pull of its tag is refused for any platform.
 * @param {View} view @param {HTMLElement} marks @param {HTMLElement} verdict
 */
function loadReport({contents: {version}, image, platform, selected, tag, state}, marks, verdict) {
	const place = el("section", {id: "trust", class: "tidy"}),
		narrowed = selected && image && tab !== "attachments" ? image.version : null;
	const changed = (/** @type {Api.TrustReport} */ {scan, policy, ...report}) => {
		const {state: scanState, stale, partial, components} = scan;
		drawMarks(marks, {...version, trust: {...report, scan: scanState, stale, partial, empty: components === 0, policy: policy.state}});
	};
	loadInto(place, async () => {
		const {trustReport} = await import("./trust.js"),
			label = releaseTag([tag, ...tagsOf(version)]) ?? version.name.slice(7, 19),
			file = [here.name.replace(/.*\//, ""), label, platform].filter(Boolean).join("-").replaceAll("/", "-"),
			sbom = image && {id: image.id, name: selected ? null : platform, file};
		const [whole, part] = await Promise.all([
			trustReport(here, version, state, {tab: narrowed ? "" : tab, image: sbom, changed}),
			narrowed && trustReport(here, narrowed, state, {tab, image: sbom, changed: () => null}),
		]);
		if (tab !== "attachments") fill(verdict, whole.verdict);
		return (part ?? whole).content;
	});
	return place;
}

/** The reports of a version whose content the viewer cannot read. @param {import("./core.js").Session} state */
async function auditorPage(state) {
	const version = (await api(`${path}/versions/${id}?include=viewer`).catch(nullIfNotFound))?.data;
	if (!version) return missingPage(here, id);
	Object.assign(version, (await api(`${path}/versions?include=trust&digest=${version.name}`)).data[0]);
	const offered = ["overview", "vulnerabilities", "pulls"],
		marks = el("span", {class: "tags"}),
		verdict = el("div", {id: "verdict"});
	return [
		await header(),
		el("div", {class: "title version-title"}, el("h2", null, tagsOf(version)[0] ?? version.name.slice(7, 19)), marks),
		tabs(texts.tabs.label, tab, offered.map(key => [key, withParameters({tab: key}), texts.tabs[key]])),
		statusOf(version, state),
		verdict,
		tab === "overview" && notice("", texts.auditing, el("p", null, el("code", null, version.name))),
		tab === "pulls"
			? (await import("./pull_records.js")).pullRecords([{package: full, digest: version.name}])
			: loadReport(/** @type {View} */ ({contents: {version}, image: null, state}), marks, verdict),
	];
}

page(full, async state => {
	const found = await api(`${path}/versions/${id}/contents?include=version,attached,downloads,trust`)
		.catch(error => (state.user?.auditor && error.signOn ? null : nullIfNotFound(error)));
	if (found === null) return state.user?.auditor ? auditorPage(state) : missingPage(here, id);
	const {version} = found.data;
	const [view, {notices, parentTag}] = await Promise.all([viewOf(found.data, state), relativesOf(version)]);
	const {image, tag} = view,
		borrowed = tag === undefined && version.kind === "image" ? parentTag : undefined;
	const title = [tag ?? borrowed ?? version.name.slice(7, 19), view.selected ? view.platform : borrowed && platformName(version.platform)].filter(Boolean).join(" · ");
	const marks = el("span", {class: "tags"}),
		verdict = el("div", {id: "verdict"});
	const report = !needsImage && (hasTrust(version) || tab === "vulnerabilities") && loadReport(view, marks, verdict);
	const wanted = asked.get("platform") ?? "";
	const noImage = () => notice("", texts.noImage);
	/** @type {Record<string, () => any>} */
	const content = {
		overview: () => overviewTab(view, report, notices),
		vulnerabilities: () => report,
		layers: () => (image ? layersTab(image) : noImage()),
		files: async () => (image ? (await import("./files.js")).filesTab(path, image) : noImage()),
		attachments: () => attachmentsTab(view, report, notices),
		pulls: async () => (await import("./pull_records.js"))
			.pullRecords([{package: full, digest: view.selected && image ? image.name : version.name}]),
	};
	drawMarks(marks, version);
	document.title = `${full}:${title} · Packhouse`;
	return [
		await header(),
		titleBar(view, title, marks),
		tabBar(view),
		wanted !== "" && !`${view.platform ?? platformName(version.platform)}/`.startsWith(`${wanted}/`) && notice("warning", texts.noPlatform(wanted)),
		statusOf(version, state),
		// Under a former name, the blocks of that name's owner apply too.
		found.data.block && version.status[0]?.state !== "blocked" && notice("danger", texts.blocked, el("p", null, found.data.block)),
		tag !== undefined && (await about())?.remote && (await (await import("./history.js"))
			.waitingImages(path, tag, version.viewer.role === "admin" && state.read_only === null)),
		verdict,
		await content[tab](),
	];
});
