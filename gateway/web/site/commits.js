// Links to the commit that an image was built from, as its source and revision labels name it.
import {api, el} from "./core.js";
import {commits} from "../text/commits";

/** @typedef {Pick<Api.VersionContents, "labels" | "annotations"> | null} Labeled */

/** The repository's web address, without credentials; "" if the label has none. @param {string} source */
function repositoryAddress(source) {
	const address = source.replace(/^(?:ssh:\/\/)?git@([^:/]+)(?::\d+(?=\/))?[:/]/, "https://$1/");
	if (!/^https?:\/\//.test(address)) return "";
	try {
		const {origin, pathname} = new URL(address);
		const path = pathname.replace(/^(\/.+?\/.+?)\/(-|tree)\/.*/, "$1").replace(/(\.git)?\/*$/, "");
		return path && origin + path;
	} catch {
		return "";
	}
}

/** @param {Labeled[]} versions a later one overrides an earlier one */
function commitOf(...versions) {
	const labels = Object.assign({}, ...versions.flatMap(one => [one?.labels, one?.annotations]));
	const revision = String(labels["org.opencontainers.image.revision"] ?? "");
	if (!/^[\da-f]{7,64}$/i.test(revision)) return null;
	const repository = repositoryAddress(String(labels["org.opencontainers.image.source"] ?? ""));
	// Other forges are assumed to have GitHub's paths, as Gitea and Forgejo do.
	const bitbucket = repository.startsWith("https://bitbucket.org/");
	const base = /^https?:\/\/[^/]*gitlab/.test(repository) ? `${repository}/-` : repository;
	const code = el("code", {title: revision}, revision.slice(0, 12));
	const href = `${base}/${bitbucket ? "commits" : "commit"}/${revision}`;
	return {revision, base, bitbucket, link: base ? el("a", {href, rel: "nofollow noreferrer"}, code) : code};
}

/** A title and its content for a version's details. @param {Labeled} image @param {Labeled} version */
export function commitFact(image, version) {
	return [commits.commit, commitOf(image, version)?.link ?? null];
}

/** An index has no labels, so its first image is read. @param {string} path @param {Api.VersionContents} version */
async function loadCommit(path, version) {
	const first = version.manifests.find(one => one.kind === "image")?.version_id;
	const found = commitOf(version);
	return found || !first ? found : commitOf((await api(`${path}/versions/${first}/contents`)).data, version);
}

/**
 * The commits of two versions, and the forge's comparison of them.
 * @param {string} path of their package @param {Api.VersionContents[]} versions
 */
export async function commitRange(path, ...versions) {
	const [from, to] = await Promise.all(versions.map(one => loadCommit(path, one)));
	if (from === null || to === null) return null;
	if (from.revision === to.revision) return el("p", {class: "below"}, commits.same, to.link);
	const range = to.bitbucket
		? `branches/compare/${to.revision}%0D${from.revision}`
		: `compare/${from.revision}...${to.revision}`;
	const link = el("a", {href: `${to.base}/${range}`, rel: "nofollow noreferrer"}, commits.compare);
	return el("p", {class: "below"}, commits.range, from.link, " → ", to.link,
		to.base !== "" && to.base === from.base && [" · ", link]);
}
