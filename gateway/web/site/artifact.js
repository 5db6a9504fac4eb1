// Shows a version that is not an image: a Helm chart, a model or another artifact.
import {api, card, command, copyButton, el, fill, icon, loadInto, session, size, t, table} from "./core.js";
import {clientSetup, commandLine, loginSteps, registry} from "./commands";
import {blobUrl, readLayer, readText} from "./layer";
import {releaseTag, tagsOf} from "./listing";
import {markdownView} from "./markdown";
import {a} from "../text/artifact";

/** @typedef {ReturnType<typeof import("./listing.js").packageHere>} Here */
/** @typedef {import("./layer.js").Layer} Layer */

const CHART = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";
const TAR = "application/vnd.oci.image.layer.v1.tar";
const MODEL = /^application\/vnd\.(cncf\.model|docker\.ai|kitops|ollama)\./;
const README = /^(\.\/)?readme\.md$/i;
const FRONT_MATTER = /^---[ \t]*\r?\n([^]*?\n)??(---|\.\.\.)[ \t]*(\r?\n|$)/;
const README_LAYER_MAX = 4 << 20;
const FILES_SHOWN = 10;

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

/** Commands, with the client's setup and login. @param {string} client @param {string[]} lines */
function steps(client, ...lines) {
	const login = lazily(async () => loginSteps(client, (await session).user?.login ?? "USERNAME", "read"));
	return [
		lines.map(line => command(line)),
		clientSetup(client),
		el("details", {class: "setup"}, el("summary", null, a.notPublic), login),
	];
}

/** `text` is null for a large or binary file. @param {string} url @param {number} bytes */
async function readDocument(url, bytes) {
	return {text: await readText(url, bytes), link: el("a", {href: url, download: ""}, a.download)};
}

/** Reads one file of a tar layer for each pattern. @param {Here} here @param {Layer} layer @param {RegExp[]} paths */
async function readDocuments(here, layer, paths) {
	/** @type {(import("./layer.js").Line | null)[]} */
	const entries = paths.map(() => null);
	await readLayer(here.path, layer, line => {
		const at = paths.findIndex(path => line.type === "file" && path.test(line.path));
		if (at >= 0) entries[at] = line;
	});
	return Promise.all(entries.map(one => one && readDocument(blobUrl(here.path, layer.digest, one.index), one.size)));
}

/** The chart's README and default values. @param {Here} here @param {Layer} layer */
async function chartDocuments(here, layer) {
	const [readme, values] = await readDocuments(here, layer, [/^[^/]+\/readme\.md$/i, /^[^/]+\/values\.yaml$/i]);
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
	const source = `oci://${registry}/${here.full}${selector}`;
	const lines = [commandLine("helm install", `${release} ${source}`), commandLine("helm pull", source)];
	const metadata = async () => {
		const text = await readText(blobUrl(here.path, contents.config_digest ?? ""));
		const {version, appVersion, kubeVersion} = await new Response(text).json().then(Object, () => ({}));
		return properties([[a.chartVersion, version], [a.appVersion, appVersion], [a.kubeVersion, kubeVersion]]);
	};
	return [
		card(a.chart, [steps("helm", ...lines), lazily(metadata)], browseLink(here, contents.id, at)),
		lazily(() => chartDocuments(here, contents.layers[at])),
	];
}

/**
 * The command that downloads an artifact, after the steps that its client needs.
 * @param {Here} here @param {Required<Api.VersionContents>} contents @param {string | undefined} tag
 */
function pullSteps(here, {name, layers, version}, tag) {
	const is = (/** @type {string} */ vendor) =>
		[version.artifact_type, layers[0]?.media_type].some(type => type?.startsWith(`application/vnd.${vendor}.`));
	// A build cache should follow its tag, and a package's overview is not about one version.
	if (location.pathname !== here.home && !is("buildkit") && !is("ollama")) tag = releaseTag([tag, ...tagsOf(version)]);
	const source = `${registry}/${here.full}${tag ? `:${tag}` : `@${name}`}`,
		target = here.name.replace(/.*\//, "");
	if (is("buildkit")) {
		const insecure = location.protocol === "http:" ? ",registry.insecure=true" : "";
		return steps("docker", `docker buildx build --cache-from type=registry,ref=${source}${insecure} .`);
	}
	// ollama accepts only HOST/OWNER/NAME:TAG.
	if (is("ollama") && tag && target === here.name) {
		const url = location.protocol === "http:" ? `http://${source}` : source;
		return [command(commandLine("ollama pull", url, "--insecure")), el("p", {class: "quiet"}, a.ollama)];
	}
	if (is("cncf.model"))
		return steps("modctl", commandLine("modctl pull", `${source} --extract-from-remote --extract-dir ${target}`));
	if (is("kitops")) return steps("kit", commandLine("kit unpack", `${source} -d ${target}`));
	if (is("docker.ai")) return steps("docker", `docker model pull ${source}`);
	// `oras pull` skips layers without a name, and refuses to write outside the current directory.
	if (layers.every(({title}) => title && !/^([A-Za-z]:)?[/\\]|(^|\/)\.\.(\/|$)/.test(title)))
		return steps("oras", commandLine("oras pull", source));
	return steps("oras", commandLine("oras cp", `${source} --to-oci-layout ${target}`, "--from-plain-http"));
}

/** The file name extension of a layer that is a tar archive, or "". @param {Layer} layer */
function archiveSuffix({media_type}) {
	// oras gives plain files the media type of an uncompressed tar layer, so that type proves nothing.
	const match = media_type !== TAR && /tar(?:[+.](gz|zst)(?:ip|d))?$/.exec(media_type ?? "");
	return match ? `.tar${match[1] ? `.${match[1]}` : ""}` : "";
}

/** @param {Here} here @param {Required<Api.VersionContents>} contents */
function fileTable(here, {id, layers}) {
	const row = (/** @type {Layer} */ layer, /** @type {number} */ at) => {
		const name = layer.title || layer.media_type?.split("vnd.ollama.image.")[1] || layer.digest.slice(0, 19),
			suffix = archiveSuffix(layer);
		const filename = /\.(tar|t?gz|zst)$/.test(name) ? name : name + suffix;
		const href = `${blobUrl(here.path, layer.digest)}?${new URLSearchParams({filename})}`;
		return el(
			"tr",
			null,
			el("td", {class: "wide"}, el("a", {href, download: ""}, icon("download"), " ", el("bdi", null, name))),
			el("td", {class: "minor"}, layer.media_type),
			el("td", {class: "number"}, size(layer.size)),
			el("td", null, suffix && browseLink(here, id, at)),
		);
	};
	const rows = (/** @type {number} */ most) =>
		table([a.file, [a.mediaType, "minor"], [t.size, "number"], ""], layers.slice(0, most).map(row));
	const click = () => {
		fill(place, rows(layers.length));
		place.querySelectorAll("a[download]")[FILES_SHOWN].focus();
	};
	const more = el("p", {class: "below"}, el("button", {type: "button", click}, a.showAll(layers.length)));
	const place = el("div", null, rows(FILES_SHOWN), layers.length > FILES_SHOWN && more);
	return place;
}

/** The README of an artifact, without its YAML front matter. @param {Here} here @param {Layer} layer */
async function artifactReadme(here, layer) {
	const [readme] =
		archiveSuffix(layer) && layer.size <= README_LAYER_MAX
			? await readDocuments(here, layer, [README])
			: [await readDocument(blobUrl(here.path, layer.digest), layer.size)];
	if (!readme) return null;
	const body = readme.text === null ? readme.link : markdownView(readme.text.replace(FRONT_MATTER, ""));
	return card(MODEL.test(layer.media_type ?? "") ? a.modelCard : "README.md", body);
}

/** @param {Here} here @param {Required<Api.VersionContents>} contents @param {string | undefined} tag */
function files(here, contents, tag) {
	const {layers, version} = contents;
	const readme =
		layers.find(layer => README.test(layer.title ?? "")) ??
		layers.find(layer => /\.docs?\.v1\.tar/.test(layer.media_type ?? "") && layer.size <= README_LAYER_MAX);
	return [
		card(MODEL.test(layers[0]?.media_type ?? "") ? a.model : a.artifact, [
			pullSteps(here, contents, tag),
			properties([[a.type, version.artifact_type]]),
			layers.length > 0 && fileTable(here, contents),
		]),
		readme && lazily(() => artifactReadme(here, readme)),
	];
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

/** The size of foreign layers, whether or not they are stored here. @param {Api.VersionContents} contents */
export function foreignSize(contents) {
	const bytes = contents.layers.reduce((sum, layer) => sum + (layer.foreign ? layer.size : 0), 0);
	return bytes > 0 && el("span", {class: "quiet"}, a.foreign(size(bytes)));
}
