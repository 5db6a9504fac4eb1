// Table rows, labels and URL parsing for packages and versions, shared by several pages.
import {accountAddress, api, badge, chip, el, kindIcon, masthead, nullIfNotFound, redirectTo, session, size, t, tabs} from "./core.js";

/** A version, or a tag that versionsOf() converted into one. @typedef {Api.PackageVersion & Partial<Api.PackageTag>} Version */

/**
 * Parses the package from the URL. /package/NAME is always a package's overview. Its other pages are at /NAME/…, or
 * at /package/NAME/… if the name begins with "package".
 * @param {boolean} part true on the package's other pages
 */
export function packageHere(part, pathname = location.pathname) {
	const [, kind, login, rest] = /** @type {string[]} */ (
		/^\/(orgs|users)\/([^/]+)\/packages\/container\/(.+)$/.exec(pathname)
	);
	const owner = login.toLowerCase();
	const name = decodeURIComponent((part ? rest.replace(/\/[^/]*$/, "") : rest).replace(/^package\//, ""));
	const all = `/${kind}/${owner}/packages/container/`,
		text = encodeURIComponent(name),
		home = `${all}package/${text}`;
	return {
		owner,
		name,
		full: `${owner}/${name}`,
		path: `${all.slice(1)}${encodeURIComponent(text)}`, // below /api/v3; twice, for proxies that decode paths
		home,
		/** @param {string | number} word versions, settings, or the id of a version */
		below: word => `${all}${/^package(\/|$)/.test(name) ? "package/" : ""}${text}/${word}`,
	};
}

/** @param {string} visibility */
export function visibilityMark(visibility) {
	const mark = badge(t.visibilities[visibility], "", visibility === "private" ? "lock" : "open", t.visibilityWhy[visibility]);
	mark.classList.add("visibility", visibility);
	return mark;
}

/**
 * The name, visibility and tabs that begin every page of a package. It never fails, and is null for an unreadable package.
 * Under a former name, it opens the same page under the current one.
 * @param {ReturnType<typeof packageHere>} here
 * @param {"overview" | "versions" | "storage" | "policy" | "hooks" | "settings"} tab
 * @param {any} [loaded] the package with include=viewer, if the page has it; otherwise it is requested
 */
export async function packageHeader({owner, name, path, home, below}, tab, loaded) {
	const about = loaded ?? (await api(`${path}?include=viewer`).catch(() => null))?.data;
	if (!about) return null;
	if (tab !== "overview" && (about.owner.login !== owner || about.name !== name)) {
		const current = packageHere(false, new URL(about.html_url).pathname);
		return redirectTo(current.below(location.pathname.replace(/.*\//, "")) + location.search + location.hash);
	}
	const admin = about.viewer.role === "admin" || (await session).user?.auditor === true;
	/** @param {string} key @param {Parameters<typeof import("./core.js").icon>[0]} symbol @returns {any} */
	const link = (key, symbol) => [key, key === "overview" ? home : below(key), t.packageTabs[key], symbol];
	return masthead(
		[
			kindIcon(about.kind),
			el("h1", null, el("a", {href: accountAddress(owner)}, owner), " / ", el("bdi", null, name)),
			visibilityMark(about.visibility),
		],
		tabs(t.packageTabs.label, tab, [
			link("overview", "book"),
			link("versions", "tag"),
			(admin || tab === "storage") && link("storage", "clock"),
			(admin || tab === "policy") && link("policy", "shield"),
			(admin || tab === "hooks") && link("hooks", "hook"),
			(admin || tab === "settings") && link("settings", "settings"),
		]),
	);
}

/**
 * The page of a package or version that was not found. It explains a deletion to those who may know of it.
 * @param {ReturnType<typeof packageHere>} here @param {string} [id] of the version
 * @returns {Promise<import("./core.js").Child>}
 */
export const missingPage = async (here, id) => (await import("./missing.js")).deletedPage(here, id);

/** Whether the viewer of a package's or their own settings can change them. @param {{path: string} | null} here */
export async function mayChangeSettings(here) {
	const {user, read_only} = await session;
	if (here === null || !user?.auditor) return read_only === null;
	return (await api(`${here.path}?include=viewer`).catch(nullIfNotFound))?.data.viewer.actions.settings.allowed === true;
}

/**
 * Tags as chips, with long hashes shortened. The first is the link that the j and k keys focus.
 * Hidden tags are counted only if the list is complete.
 * @param {string[]} tags @param {string | null} href
 */
export function tagChips(tags, href, {most = 5, complete = true} = {}) {
	const tagChip = (/** @type {string} */ tag, /** @type {number} */ at) => {
		const short = tag.replace(/([\da-f]{12})[\da-f]{20,}/, "$1…"),
			element = chip(short, href && `${href}?tag=${tag}`, at === 0 ? "name tag" : "tag");
		return Object.assign(element, {title: tag}); // a narrow column also shortens it
	};
	return el(
		"span",
		{class: "tags"},
		tags.slice(0, most).map(tagChip),
		tags.length > most &&
			el("span", {class: "quiet", title: tags.slice(most).join(" ")}, complete ? `+${tags.length - most}` : "…"),
	);
}

/** linux/arm64/v8 is arm64/v8; only other systems are named. @param {Api.VersionPlatform} platform */
function platformName({os, architecture, variant}) {
	return [os === "linux" ? null : os, architecture, variant].filter(Boolean).join("/");
}

/** In the API, a chart is an "artifact" and an SBOM an "attestation". @param {Api.PackageVersion} version */
export function kindName(version) {
	if (version.artifact_type === "application/vnd.cncf.helm.config.v1+json") return t.kinds.chart;
	const sbom = /\b(spdx3?|cyclonedx|syft|sbom)\b/i.test([version.artifact_type, ...tagsOf(version)].join(" "));
	return t.kinds[version.kind === "attestation" && sbom ? "sbom" : version.kind];
}

/** The heading of a column of platformsOf(). @param {Version[]} versions */
export const platformsHeading = versions => (versions.some(version => version.platforms.length > 0) ? t.platforms : t.type);

/** A version's platforms, or else its kind. @param {Version} version */
export function platformsOf(version) {
	if (version.platforms.length === 0) return el("span", {class: "quiet"}, kindName(version));
	const names = version.platforms.map(platformName);
	return el(
		"span",
		{title: names.join(", ")},
		names.slice(0, 4).join(" "),
		names.length > 4 && ` +${names.length - 4}`,
	);
}

/** Lower for a more specific tag: 2.1.0, 2.1, 2, another name, a name that usually moves, latest. @param {string} tag */
function tagRank(tag) {
	const [, numbers, suffix] = /^v?(\d+(?:\.\d+)*)($|[-_.])/i.exec(tag) ?? [];
	if (numbers !== undefined) return -2 * numbers.split(".").length + Number(suffix !== "");
	if (/^sha\d+-[\da-f]{64}/.test(tag)) return 3;
	return tag === "latest" ? 2 : Number(/^(main|master|stable|edge|nightly|dev|develop|staging|prod|production)$/.test(tag));
}

/** Its tags. The first is the most specific one, which names the version. @param {Version} version @returns {string[]} */
export function tagsOf(version) {
	return version.metadata.container.tags.toSorted((/** @type {string} */ a, /** @type {string} */ b) => tagRank(a) - tagRank(b));
}

/**
 * The first tag that has a version number or a commit. Other tags tend to move, so commands prefer the digest to them.
 * naming_tag() in the schema has the same pattern.
 * @param {(string | undefined)[]} tags
 */
export function releaseTag(tags) {
	return tags.find(tag => tag && tagRank(tag) < 3 && /^v?\d|\d\.\d|[\da-f]{7}/i.test(tag));
}

/** Groups tags by version, omitting signatures and attestations. @param {Api.PackageTag[]} tags @returns {Version[]} */
export function versionsOf(tags) {
	const found = new Map();
	for (const tag of tags) {
		const version = found.get(tag.version_id) ?? {
			...tag,
			id: tag.version_id,
			name: tag.digest,
			metadata: {container: {tags: []}},
			immutable_tags: [],
		};
		version.metadata.container.tags.push(tag.name);
		if (tag.fixed_by !== null) version.immutable_tags.push(tag.name);
		if (!["signature", "attestation"].includes(tag.kind)) found.set(tag.version_id, version);
	}
	return [...found.values()];
}

/** The download size. For an index it is the range of its images' sizes. @param {Version} version */
export function sizeOf(version) {
	const sizes = version.platforms
		.map(one => one.compressed_size)
		.filter(bytes => bytes !== null);
	if (sizes.length === 0) {
		if (version.compressed_size === null) return null;
		sizes.push(version.compressed_size);
	}
	const least = size(Math.min(...sizes));
	const most = size(Math.max(...sizes));
	return el("span", {title: t.sizeCompressed}, least === most ? most : `${least} – ${most}`);
}
