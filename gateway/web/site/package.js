// PKG/package/NAME: the overview of a package, with its pull command, newest tags, README and statistics.
import {
	ago,
	api,
	card,
	copyButton,
	count,
	el,
	icon,
	notice,
	nullIfNotFound,
	page,
	redirectTo,
	t,
	table,
} from "./core.js";
import {artifactView} from "./artifact";
import {missingPage, packageHeader, packageHere, platformsHeading, platformsOf, releaseTag, sizeOf, tagChips, tagsOf, versionsOf} from "./listing";
import {hasTrust, statusNotices, versionMarks} from "./marks";
import {pulls} from "./pulls";
import {readmeCard} from "./readme";
import {reasonText} from "./reason";
import {useImageCard} from "./snippets";
import {overview} from "../text/package";

/** @typedef {import("./listing.js").Version} Version */

const ROWS = 10;
const RELEASE_ROWS = 5;
const SHORT_DIGEST = /^sha(256:[\da-f]{7,63}|512:[\da-f]{7,127})$/;
const here = packageHere(false);
const {full, path, below} = here;

/** The Trust column, loaded only if a tag needs it. @type {typeof import("./trust_marks.js") | undefined} */
let trustColumn;

/** @param {Version} version @param {boolean} withActor @param {boolean} complete whether all tags are loaded */
function tagRow(version, withActor, complete) {
	const tags = tagsOf(version),
		reference = `${location.host}/${full}:${tags[0]}`;
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "wide"}, tagChips(tags, below(version.id), {complete}), versionMarks(version, below(version.id))),
		trustColumn?.trustCell(version, `${below(version.id)}?tab=vulnerabilities`),
		el("td", {class: "time"}, ago(version.updated_at, "short")),
		withActor && el("td", {class: "time minor"}, version.updated_by?.login),
		el("td", null, platformsOf(version)),
		el("td", {class: "number"}, sizeOf(version)),
		el("td", {class: "number minor"}, count(version.download_count)),
		el("td", {class: "act"}, copyButton(reference, t.copyReference(tags[0]))),
	);
}

/** The latest releases, followed by the newest other images. @param {Required<Api.PackageFull>} about */
function shownVersions({releases = [], tags, default_tag}) {
	const loaded = [...releases, ...tags, ...(default_tag ? [default_tag] : [])];
	const all = versionsOf([...new Map(loaded.map(tag => [tag.name, tag])).values()]),
		released = all.slice(0, versionsOf(releases).length),
		others = all.slice(released.length);
	return [...released.slice(0, Math.max(RELEASE_ROWS, ROWS - others.length)), ...others].slice(0, ROWS);
}

/** @param {Required<Api.PackageFull>} about */
function tagTable(about) {
	const versions = shownVersions(about),
		withActor = versions.some(version => version.updated_by);
	return table(
		[
			t.tag,
			trustColumn?.trustHeading ?? false,
			[t.pushed, "time"],
			withActor && [t.by, "time"],
			platformsHeading(versions),
			[t.size, "number"],
			[t.pulls, "number"],
			el("th", {class: "act"}, el("span", {class: "away"}, t.copyCommand)),
		],
		versions.map(version => tagRow(version, withActor, about.tags.length >= about.tagged.tags)),
	);
}

/** Only http and https become links. @param {string} url @param {string} text */
function externalLink(url, text) {
	return /^https?:\/\//i.test(url) ? el("a", {href: url, rel: "noopener noreferrer nofollow"}, text) : text;
}

/** @param {string} title @param {any} content */
function fact(title, content) {
	return content && el("div", null, el("dt", null, title), el("dd", null, content));
}

/** The API gives the owner's page as the URL of a repository without a source. @param {Required<Api.PackageFull>} about */
function repositoryUrl({repository, owner}) {
	return repository && repository.html_url !== owner.html_url ? repository.html_url : null;
}

/** @param {Required<Api.PackageFull>} about */
function details(about) {
	const {source, repository, viewer} = about;
	const linked = repository && externalLink(repositoryUrl(about) ?? "", repository.full_name);
	return el(
		"aside",
		null,
		card(
			t.details,
			el(
				"dl",
				null,
				fact(overview.cachedFrom, about.remote && el("bdi", null, about.remote.url.replace(/^https?:\/\//, ""))),
				fact(t.source, source && externalLink(source, source.replace(/^https?:\/\//, ""))),
				fact(overview.repository, linked),
				fact(t.licence, about.licenses && el("bdi", null, about.licenses)),
				fact(overview.tagged, el("a", {href: below("versions")}, overview.taggedCount(about.tagged))),
				fact(t.pullsInMonth, pulls(about.downloads)),
				fact(t.lastPull, about.last_downloaded_at && ago(about.last_downloaded_at)),
				fact(t.lastChange, ago(about.updated_at)),
				fact(
					t.youMay,
					viewer.explanation !== null && [
						el("strong", null, t.roles[viewer.role]),
						el("span", {class: "quiet"}, reasonText(viewer.explanation.replace(/^\w+: /, ""))),
					],
				),
			),
		),
	);
}

/** How to use the default tag, and the newest tags. @param {Required<Api.PackageFull>} about @param {string} [login] */
function usageAndTags(about, login) {
	const tag = about.default_tag;
	if (!tag)
		return el(
			"div",
			{class: "empty"},
			icon("tag"),
			el("h2", null, t.noTags),
			el("a", {href: `${below("versions")}?view=all`}, t.allVersions),
		);
	const version = {...tag, id: tag.version_id, name: tag.digest},
		status = statusNotices(tag, ["held", "update_waiting"], `${below(version.id)}?tag=${tag.name}`);
	const name = releaseTag(shownVersions(about).filter(one => one.id === version.id).flatMap(tagsOf)) ?? tag.name;
	const artifact = about.viewer.role !== "auditor" && artifactView(here, version, name);
	return [
		about.viewer.role === "auditor" ? status : artifact ? [status, artifact] : useImageCard(full, name, tag.digest, about.visibility !== "public", login, status),
		el("h2", null, about.releases?.length > 0 ? overview.releasesFirst : t.tags),
		tagTable(about),
		el("p", {class: "more"}, el("a", {href: below("versions")}, t.allTagsAndVersions)),
	];
}

/** Warns those who may push that a quota is full. @param {Required<Api.PackageFull>} about */
function quotaNotice({viewer}) {
	const link = viewer.role === "admin" && el("a", {href: below("storage")}, overview.showStorage);
	return viewer.full_quota && notice("warning", overview.overQuota(viewer.full_quota === "package" ? full : here.owner), " ", link);
}

/** The page of a tag or digest, or null. @param {string} reference */
async function versionAddress(reference) {
	if (SHORT_DIGEST.test(reference)) {
		const [match] = (await api(`${path}/versions?q=${reference}`)).data;
		return match ? below(match.id) : null;
	}
	const filter = new URLSearchParams({[reference.includes(":") ? "digest" : "tag"]: reference});
	const found = await api(`${path}/versions?${filter}`).catch(error => (error.status === 422 ? null : nullIfNotFound(error)));
	const version = found?.data[0];
	return version ? below(version.id) + (filter.has("tag") ? `?${filter}` : "") : null;
}

page(full, async ({user}) => {
	const found = await api(`${path}?include=viewer,tags,readme,downloads,default_tag,releases,source,tagged,trust`).catch(nullIfNotFound);
	if (found === null) {
		// the package's other pages have their own URLs
		const shorter = location.pathname.replace(/\/package(\/[^/]+\/(versions|settings|\d+))$/, "$1");
		return shorter === location.pathname ? missingPage(here) : redirectTo(shorter + location.search);
	}
	const about = found.data,
		own = new URL(about.html_url).pathname;
	// the URL has a former name or GitHub's form
	if (decodeURIComponent(own) !== decodeURIComponent(location.pathname))
		return redirectTo(own + location.search + location.hash);
	const reference = new URLSearchParams(location.search).get("version");
	const target = reference && (await versionAddress(reference));
	if (target) return redirectTo(target);
	if (shownVersions(about).some(hasTrust)) trustColumn = await import("./trust_marks.js");
	const source = about.source ?? repositoryUrl(about);
	return [
		await packageHeader(here, "overview", about),
		reference && !SHORT_DIGEST.test(reference) &&
			((await (await import("./missing.js")).deletionNotice(path, reference, about.viewer)) ??
				notice("warning", overview.missing(reference))),
		quotaNotice(about),
		about.tagged.waiting?.length > 0 &&
			(await import("./history.js")).waitingTags(about.tagged.waiting, below("versions")),
		about.description && el("p", {class: "lead"}, el("bdi", null, about.description)),
		el(
			"div",
			{class: "columns overview"},
			el("div", null, usageAndTags(about, user?.login), about.viewer.role !== "auditor" && readmeCard(path, about, source)),
			details(about),
		),
	];
});
