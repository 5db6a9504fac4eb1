// PKG/NAME/ID: the details of a version: tags, pull commands, platforms or layers, configuration and attached
// artifacts.
import {ago, api, command, el, notFoundPage, nullIfNotFound, page, showDialog, size, t} from "./core.js";
import {packageHere, platformsOf, sizeOf, tagsOf} from "./listing.js";
import {pulls} from "./pulls.js";

const {full, path, below, heading} = packageHere(true);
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

/** @param {string} tag */
function removeTag(tag) {
	showDialog(
		t.removeTag(tag),
		el("p", null, t.removeTagWhy),
		t.remove,
		() => api(`${path}/tags/${encodeURIComponent(tag)}`, {method: "DELETE"}),
		{danger: true},
	).then(() => location.reload());
}

/** @param {Required<Api.PackageVersion>} version @param {boolean} changes */
function tags(version, changes) {
	const {role, actions} = version.viewer;
	return el(
		"ul",
		{class: "chips"},
		tagsOf(version).map(tag =>
			el(
				"li",
				null,
				el("a", {href: `${below("versions")}?tag=${encodeURIComponent(tag)}#history`}, tag),
				role === "admin" &&
					changes &&
					el(
						"button",
						{type: "button", "aria-label": t.removeTag(tag), click: () => removeTag(tag)},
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

/** The steps of the build with the layers that they made; without a history the layers alone. @param {Api.VersionContents} contents */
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

/** How the image runs. @param {Api.VersionContents} contents */
function config({config: said, labels}) {
	const rows = ["Entrypoint", "Cmd", "WorkingDir", "User", "ExposedPorts", "Volumes", "Env"]
		.map(key => ({key, text: lines(said?.[key]).join(["Entrypoint", "Cmd"].includes(key) ? " " : "\n")}))
		.concat(Object.entries(labels).map(([key, text]) => ({key, text: String(text)})))
		.filter(({text}) => text !== "");
	return (
		rows.length > 0 &&
		el(
			"dl",
			{class: "config"},
			rows.slice(0, 200).map(({key, text}) => [el("dt", null, key), el("dd", null, el("code", null, text))]),
		)
	);
}

/** Signatures, SBOMs and what else is about this version. @param {Api.PackageVersion[]} versions */
function attached(versions) {
	const rows = versions.map(one =>
		el(
			"tr",
			{"data-row": true},
			el(
				"td",
				{class: "wide"},
				el("a", {class: "name", href: below(one.id)}, t.kinds[one.kind]),
				" ",
				one.artifact_type,
			),
			el("td", {class: "time"}, ago(one.created_at, "short")),
			el("td", {class: "time minor"}, one.pushed_by?.login),
		),
	);
	return section(t.attached, rows.length > 0 && el("table", {class: "rows"}, el("tbody", null, rows)));
}

/** @param {Api.PackageVersion} version @param {Api.Downloads} downloads */
function facts(version, downloads) {
	const rows = [
		[t.digest, el("code", null, version.name)],
		[t.pushed, [ago(version.created_at), version.pushed_by && ` · ${version.pushed_by.login}`]],
		[t.platforms, platformsOf(version)],
		[t.size, sizeOf(version)],
		[t.pullsInMonth, pulls(downloads)],
		[t.lastPull, version.last_downloaded_at && ago(version.last_downloaded_at)],
		["", el("a", {href: `/api/v3/${path}/versions/${id}/manifest`}, t.manifest)],
	].filter(([, content]) => content !== null);
	return el(
		"aside",
		null,
		el(
			"dl",
			null,
			rows.map(([title, content]) =>
				el("div", null, title !== "" && el("dt", null, title), el("dd", null, content)),
			),
		),
	);
}

page(full, async state => {
	const found = await api(`${path}/versions/${id}/contents?include=version,attached,downloads`).catch(nullIfNotFound);
	if (found === null) return notFoundPage();
	const contents = found.data,
		version = contents.version,
		names = tagsOf(version),
		reference = `${location.host}/${full}`;
	document.title = `${full}:${names[0] ?? version.name.slice(7, 19)} · Packhouse`;
	return [
		el(
			"div",
			{class: "title"},
			heading(names[0] ?? version.name.slice(7, 19)),
			el("a", {class: "button", href: below("versions")}, t.versions),
		),
		el(
			"div",
			{class: "columns"},
			el(
				"div",
				null,
				tags(version, state.read_only === null),
				names.length > 0 && command(`docker pull ${reference}:${names[0]}`),
				command(`docker pull ${reference}@${version.name}`),
				section(t.platforms, platforms(contents)),
				section(t.layers, layers(contents)),
				section(t.config, config(contents)),
				attached(contents.attached),
			),
			facts(version, contents.downloads),
		),
	];
});
