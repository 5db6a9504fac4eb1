// PKG/NAME/ID: the details of a version: tags, pull commands, platforms or layers, configuration and attached
// artifacts.
import {
	ago,
	api,
	ApiError,
	card,
	command,
	el,
	icon,
	loadInto,
	notFoundPage,
	notice,
	nullIfNotFound,
	page,
	showDialog,
	showToast,
	size,
	t,
	whileBusy,
} from "./core.js";
import {artifactView, filesLink, foreignSize} from "./artifact.js";
import {kindName, packageHeader, packageHere, platformsOf, sizeOf, tagsOf} from "./listing.js";
import {digestInTag, hasTrust, versionMarks} from "./marks.js";
import {pulls} from "./pulls.js";

const here = packageHere(true),
	header = packageHeader(here, "versions");
const {full, path, below} = here;
const reference = `${location.host}/${full}`;
const id = location.pathname.replace(/.*\//, "");

/** @param {string} title @param {any} content */
function section(title, content) {
	return content && el("section", null, el("h2", null, title), content);
}

function addTag() {
	const input = el("input", {
		id: "tag",
		required: true,
		maxlength: "128",
		pattern: "[A-Za-z0-9_][A-Za-z0-9_.\\-]*",
	});
	const content = [
		el("p", null, t.addTagWhy),
		el("div", {class: "field"}, el("label", {for: "tag"}, t.tag), input),
	];
	showDialog(t.addTag, content, t.addTag, () =>
		api(`${path}/tags/${encodeURIComponent(input.value)}`, {method: "PUT", body: {version_id: Number(id)}}),
	).then(() => location.reload());
}

/** @param {string} tag @param {string} digest of the version on this page */
function removeTag(tag, digest) {
	showDialog(
		t.removeTag(tag),
		el("p", null, t.removeTagWhy),
		t.remove,
		() =>
			api(`${path}/tags/${encodeURIComponent(tag)}?base_digest=${digest}`, {method: "DELETE"}).catch(error => {
				throw error.status === 409 ? new ApiError(texts.tagMoved(tag), 409) : error;
			}),
		{danger: true},
	).then(() => location.reload());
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
		actions.tag.allowed && el("li", {class: "add"}, el("button", {type: "button", click: addTag}, t.addTag)),
	);
}

/** @param {Api.VersionContents} contents */
function platforms(contents) {
	const images = contents.manifests.filter(one => one.kind !== "attestation");
	const nameOf = (/** @type {Api.VersionContents["manifests"][0]} */ {platform, kind}) =>
		platform
			? [platform.os, platform.architecture, platform.variant].filter(Boolean).join("/")
			: kind && t.kinds[kind];
	const rows = images.map(one =>
		el(
			"tr",
			{"data-row": true},
			el(
				"td",
				{class: "wide"},
				one.kind === null
					? t.notHere
					: one.version_id === null
						? nameOf(one)
						: el("a", {class: "name", href: below(one.version_id)}, nameOf(one)),
			),
			el("td", {class: "minor"}, el("code", {class: "digest", title: one.digest}, one.digest.slice(7, 19))),
			el("td", {class: "number"}, one.compressed_size !== null && size(one.compressed_size)),
		),
	);
	return (
		images.length > 0 && [
			el("table", {class: "rows"}, el("tbody", null, rows)),
			contents.manifest_count > contents.manifests.length &&
				el("p", {class: "quiet"}, t.andMore(contents.manifest_count - contents.manifests.length)),
		]
	);
}

/**
 * The build steps with the layers that they created, or only the layers if there is no history.
 * @param {Api.VersionContents} contents
 */
function layers({layers: made, history}) {
	const most = Math.max(1, ...made.map(one => one.size));
	const steps =
		history.length > 0
			? history.map(step => ({
					text: step.created_by ?? step.comment ?? "",
					layer: step.layer === null ? null : made[step.layer],
				}))
			: made.map(layer => ({text: layer.digest.slice(0, 19), layer}));
	return (
		steps.length > 0 &&
		el(
			"ol",
			{class: "steps"},
			steps
				.slice(0, 200)
				.map(step =>
					el(
						"li",
						null,
						el("code", null, step.text.replace(/^\/bin\/sh -c (#\(nop\) +)?/, "")),
						step.layer && [
							el("meter", {max: most, value: step.layer.size, "aria-label": t.size}),
							el("span", {class: "number"}, size(step.layer.size)),
						],
					),
				),
		)
	);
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

/** @param {Api.PackageVersion[]} versions */
function attachmentTable(versions) {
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
	return rows.length > 0 && el("table", {class: "rows"}, el("tbody", null, rows));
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
				command(`cosign verify --key cosign.pub ${image}`),
				command(`cosign verify --certificate-identity IDENTITY --certificate-oidc-issuer ISSUER ${image}`),
			],
			all.some(isNotary) && command(`notation verify ${image}`),
		)
	);
}

/** Links to the image that this version is attached to, and to the first indexes that list it. @param {Api.PackageVersion} version */
async function relatives(version) {
	const subject = version.subject ?? (version.kind === "image" ? null : tagsOf(version).map(digestInTag).find(Boolean));
	const link = async (/** @type {string} */ digest) => {
		const [found] = (await api(`${path}/versions?digest=${digest}`)).data;
		const label = (found && tagsOf(found)[0]) ?? digest.slice(0, 19);
		return [" ", found ? el("a", {href: below(found.id)}, label) : label];
	};
	const {parents} = version;
	const [image, ...indexes] = await Promise.all([subject ? link(subject) : null, ...parents.slice(0, 5).map(link)]);
	return [
		image && notice("", texts.attachedTo(kindName(version)), ...image),
		parents.length > 0 && notice("", texts.partOf, ...indexes.flat(), parents.length > 5 && ` ${t.andMore(parents.length - 5)}`),
	];
}

/** @param {Api.PackageVersion} version */
const isRefused = version => version.trust?.policy === "refused";

/** @param {Required<Api.PackageVersion>} version @param {import("./core.js").Session} state */
function trustSection(version, state) {
	const place = el("section", {id: "trust", class: "tidy"});
	loadInto(place, async () => (await import("./trust.js")).trustReport(here, version, state));
	return place;
}

/** @param {Api.PackageVersion} version */
function deleteButton(version) {
	const ask = async () =>
		(await import("./deletion.js")).deletion(path, [version], () => false, () => location.assign(below("versions")));
	const click = () => whileBusy(button, ask).catch(error => showToast(error.message));
	const button = el("button", {type: "button", class: "danger", click}, t.deleteChosen(0));
	return button;
}

/** @param {Required<Api.VersionContents>} contents */
function facts(contents) {
	const {version, downloads} = contents;
	const rows = [
		[t.digest, el("code", null, version.name)],
		[t.pushed, [ago(version.created_at), version.pushed_by && ` · ${version.pushed_by.login}`]],
		[version.platforms.length > 0 ? t.platforms : t.type, platformsOf(version)],
		[t.size, [sizeOf(version), foreignSize(contents)]],
		[t.pullsInMonth, pulls(downloads)],
		[t.lastPull, version.last_downloaded_at && ago(version.last_downloaded_at)],
		["", el("a", {href: `/api/v3/${path}/versions/${id}/manifest`}, t.manifest)],
	].filter(([, content]) => content !== null);
	const items = rows.map(([title, content]) =>
		el("div", null, title !== "" && el("dt", null, title), el("dd", null, content)),
	);
	return el("aside", null, card(t.details, el("dl", null, items)));
}

page(full, async state => {
	const found = await api(`${path}/versions/${id}/contents?include=version,attached,downloads,trust`).catch(nullIfNotFound);
	if (found === null) return notFoundPage();
	const contents = found.data,
		version = contents.version,
		names = tagsOf(version).filter(name => version.kind === "image" || digestInTag(name) === null);
	const tag = [new URLSearchParams(location.search).get("tag"), "latest", names[0]].find(name => name && names.includes(name)) ?? undefined;
	const label = tag ?? version.name.slice(7, 19),
		changes = state.read_only === null;
	/** @type {Api.PackageVersion[]} */
	const attached = contents.attached;
	const artifact = artifactView(here, version, tag, contents);
	document.title = `${full}:${label} · Packhouse`;
	return [
		await header,
		el(
			"div",
			{class: "title version-title"},
			el("h2", null, label),
			el("span", {class: "tags"}, versionMarks({...version, immutable_tags: []})),
			filesLink(here, contents),
			el("a", {class: "button", href: `${below("versions")}?${new URLSearchParams({base: "", head: tag ?? version.name})}`}, texts.compare),
			changes && version.viewer.role === "admin" && deleteButton(version),
		),
		el(
			"div",
			{class: "columns"},
			el(
				"div",
				null,
				// The message of a refused pull links to this page.
				isRefused(version) && trustSection(version, state),
				await relatives(version),
				tags(version, changes),
				artifact ?? [
					tag !== undefined && command(`docker pull ${reference}:${tag}`),
					command(`docker pull ${reference}@${version.name}`),
				],
				section(t.platforms, platforms(contents)),
				section(texts.signatures, signatures(version.name, attached.filter(one => one.kind === "signature"))),
				section(t.attached, attachmentTable(attached.filter(one => one.kind !== "signature"))),
				!isRefused(version) && hasTrust(version) && trustSection(version, state),
				artifact === null && section(t.layers, layers(contents)),
				section(texts.configuration, definitions(configEntries(contents))),
				section(texts.labels, definitions(Object.entries(contents.labels))),
				section(texts.annotations, definitions(Object.entries(contents.annotations))),
			),
			facts(contents),
		),
	];
});
