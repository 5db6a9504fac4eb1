// Shows a version that is not an image: a Helm chart, or the files of another artifact.
import {api, card, command, copyButton, el, icon, loadInto, size, t, table} from "./core.js";
import {blobUrl, readLayer, readText} from "./layer.js";
import {markdownView} from "./markdown.js";

/** @typedef {ReturnType<typeof import("./listing.js").packageHere>} Here */

const CHART = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";
const FILES_MAX = 200;
const PLAIN_HTTP = location.protocol === "http:" ? " --plain-http" : "";

/** @param {Here} here @param {number} id the version @param {number} at the index of a layer */
function browseLink(here, id, at) {
	return el("a", {href: `${here.below(id)}?files=${at + 1}`}, a.browse);
}

/** @param {[string, unknown][]} rows those without a text are left out */
function properties(rows) {
	return el(
		"dl",
		{class: "config"},
		rows
			.filter(([, text]) => typeof text === "string")
			.map(([name, text]) => [el("dt", null, name), el("dd", null, el("code", null, text))]),
	);
}

/** Shows what `load` returns once it has loaded. @param {() => Promise<any>} load */
function lazily(load) {
	const place = el("div", {class: "artifact"});
	loadInto(place, load);
	return place;
}

/** The chart's README and default values. @param {Here} here @param {import("./layer.js").Layer} layer */
async function chartDocuments(here, layer) {
	const entries = new Map();
	await readLayer(here.path, layer, line => {
		const name = line.type === "file" && /^[^/]+\/(readme\.md|values\.yaml)$/i.exec(line.path)?.[1];
		if (name) entries.set(name.toLowerCase(), line);
	});
	const [readme, values] = await Promise.all(
		["readme.md", "values.yaml"].map(async name => {
			const entry = entries.get(name);
			if (!entry) return null;
			const url = blobUrl(here.path, layer.digest, entry.index);
			return {text: await readText(url, entry.size), link: el("a", {href: url, download: ""}, a.download)};
		}),
	);
	return [
		readme && card(a.chartReadme, readme.text === null ? readme.link : markdownView(readme.text)),
		values &&
			card(
				"values.yaml",
				values.text === null ? values.link : el("pre", {tabindex: "0"}, values.text),
				values.text !== null && copyButton(values.text, a.copyValues),
			),
	];
}

/** @param {Here} here @param {Api.VersionContents} contents @param {string | undefined} tag @param {number} at */
function chart(here, contents, tag, at) {
	// Helm selects by SemVer, and stores the "+" of a version as "_" in the tag.
	const semver = tag && /^v?\d+\.\d+\.\d+/.test(tag);
	const selector = semver ? ` --version ${tag.replaceAll("_", "+")}` : `@${contents.name}`;
	const release = here.name.replace(/.*\//, "").replace(/[._]+/g, "-");
	const source = `oci://${location.host}/${here.full}${selector}${PLAIN_HTTP}`;
	const metadata = async () => {
		const text = await readText(blobUrl(here.path, contents.config_digest ?? ""));
		const {version, appVersion, kubeVersion} = await new Response(text).json().then(Object, () => ({}));
		return properties([[a.chartVersion, version], [a.appVersion, appVersion], [a.kubeVersion, kubeVersion]]);
	};
	return [
		card(
			a.chart,
			[command(`helm install ${release} ${source}`), command(`helm pull ${source}`), lazily(metadata)],
			browseLink(here, contents.id, at),
		),
		lazily(() => chartDocuments(here, contents.layers[at])),
	];
}

/** @param {Here} here @param {Required<Api.VersionContents>} contents @param {string | undefined} tag */
function files(here, contents, tag) {
	const rows = contents.layers.slice(0, FILES_MAX).map((layer, at) => {
		const name = layer.title || layer.digest.slice(0, 19);
		const href = `${blobUrl(here.path, layer.digest)}?${new URLSearchParams({filename: name})}`;
		return el(
			"tr",
			null,
			el("td", {class: "wide"}, el("a", {href, download: ""}, icon("download"), " ", el("bdi", null, name))),
			el("td", {class: "minor"}, layer.media_type),
			el("td", {class: "number"}, size(layer.size)),
			// oras gives plain files the media type of an uncompressed tar layer, so that type proves nothing.
			el("td", null, /tar[+.](gzip|zstd)$/.test(layer.media_type ?? "") && browseLink(here, contents.id, at)),
		);
	});
	return card(a.artifact, [
		command(`oras pull ${location.host}/${here.full}${tag ? `:${tag}` : `@${contents.name}`}${PLAIN_HTTP}`),
		properties([[a.type, contents.version.artifact_type]]),
		rows.length > 0 && table([a.file, [a.mediaType, "minor"], [t.size, "number"], ""], rows),
		contents.layers.length > FILES_MAX && el("p", {class: "quiet"}, t.andMore(contents.layers.length - FILES_MAX)),
	]);
}

/**
 * Returns the view of a chart or another artifact, or null for an image or an index of images.
 * @param {Here} here @param {Pick<Api.PackageVersion, "id" | "kind" | "artifact_type" | "platforms">} version
 * @param {string} [tag]
 * @param {Required<Api.VersionContents>} [loaded] the contents with `version`, if the page has them
 */
export function artifactView(here, version, tag, loaded) {
	const listsImages = version.kind === "index" && !version.artifact_type && version.platforms.length > 0;
	if (version.kind === "image" || listsImages) return null;
	return lazily(async () => {
		/** @type {Required<Api.VersionContents>} */
		const contents = loaded ?? (await api(`${here.path}/versions/${version.id}/contents?include=version`)).data;
		const at = contents.layers.findIndex(layer => layer.media_type === CHART);
		return at < 0 ? files(here, contents, tag) : chart(here, contents, tag, at);
	});
}

/** The size of foreign layers, which the size of a version does not include. @param {Api.VersionContents} contents */
export function foreignSize(contents) {
	const bytes = contents.layers.reduce((sum, layer) => sum + (layer.foreign ? layer.size : 0), 0);
	return bytes > 0 && el("span", {class: "quiet"}, a.foreign(size(bytes)));
}
