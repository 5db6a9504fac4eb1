// PKG/package/NAME: the overview of a package, with its pull command, newest tags, README and statistics.
import {
	ago,
	api,
	choice,
	command,
	copyButton,
	count,
	el,
	fill,
	icon,
	loadInto,
	notFoundPage,
	nullIfNotFound,
	page,
	redirectTo,
	t,
	table,
} from "./core.js";
import {packageHere, platformsOf, readmeOf, sizeOf, tagsOf, versionsOf, visibilityMark} from "./listing.js";
import {pulls} from "./pulls.js";

/** @typedef {import("./listing.js").Version} Version */

const ROWS = 10;
const CLIENT = "packhouse-client";
const {owner, name, full, path, below} = packageHere(false);

/** @type {Record<string, (reference: string) => string>} */
const CLIENTS = {
	docker: reference => `docker pull ${reference}`,
	podman: reference => `podman pull ${reference}`,
	containerd: reference => `ctr image pull ${reference}`,
	reference: reference => reference,
};

/** Of the newest tag that is no pre-release by its name, else of the newest. @param {Version[]} versions */
function defaultTag(versions) {
	const tags = versions.flatMap(version => tagsOf(version).map(tag => ({tag, version})));
	return tags.find(({tag}) => /^v?\d+(\.\d+)*$/.test(tag)) ?? tags.find(({tag}) => tag === "latest") ?? tags[0];
}

/** @param {Version[]} versions @param {Required<Api.PackageFull>} about */
function pullCommand(versions, about) {
	const best = defaultTag(versions),
		place = el("div", {class: "pull"});
	if (!best) return null;
	let client = localStorage.getItem(CLIENT) ?? "docker";
	const draw = () => {
		const digest = client === "digest";
		const reference = digest ? `${full}@${best.version.name}` : `${full}:${best.tag}`;
		fill(
			place,
			choice(
				t.client,
				[
					["docker", "docker"],
					["podman", "podman"],
					["containerd", "containerd"],
					["reference", t.referenceOnly],
					["digest", t.byDigest],
				],
				client,
				value => {
					client = value;
					localStorage.setItem(CLIENT, value);
					draw();
					place.querySelector("select")?.focus();
				},
			),
			command((CLIENTS[client] ?? CLIENTS.docker)(`${location.host}/${reference}`)),
		);
	};
	draw();
	return [
		place,
		about.visibility !== "public" &&
			el(
				"p",
				{class: "quiet hint"},
				t.firstLogIn,
				el("code", null, `docker login ${location.host}`),
				" ",
				el("a", {href: "/settings/tokens/new?scopes=read:packages"}, t.makeToken),
			),
	];
}

/** @param {Version} version */
function tagRow(version) {
	const tags = tagsOf(version),
		reference = `${location.host}/${full}:${tags[0]}`;
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			tags.slice(0, 5).map((tag, at) =>
				el(
					"a",
					{
						class: at === 0 ? "name tag" : "tag",
						href: below(version.id),
					},
					tag,
				),
			),
			tags.length > 5 && el("span", {class: "quiet"}, ` +${tags.length - 5}`),
		),
		el("td", {class: "time"}, ago(version.updated_at, "short")),
		el("td", {class: "time minor"}, version.updated_by?.login),
		el("td", null, platformsOf(version)),
		el("td", {class: "number"}, sizeOf(version)),
		el("td", {class: "number minor"}, count(version.download_count)),
		el("td", {class: "act"}, copyButton(reference, t.copyReference(tags[0]))),
	);
}

/** @param {Version[]} versions */
function tagTable(versions) {
	return table(
		[
			t.tag,
			[t.pushed, "time"],
			[t.by, "time"],
			t.platforms,
			[t.size, "number"],
			[t.pulls, "number"],
			el("th", {class: "act"}, el("span", {class: "away"}, t.copyCommand)),
		],
		versions.map(tagRow),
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

/** @param {Required<Api.PackageFull>} about */
function facts(about) {
	const {role, explanation} = about.viewer;
	return el(
		"aside",
		null,
		el(
			"dl",
			null,
			fact(t.pullsInMonth, pulls(about.downloads)),
			fact(t.lastPull, about.last_downloaded_at && ago(about.last_downloaded_at)),
			fact(t.lastChange, ago(about.updated_at)),
			fact(t.source, about.repository && externalLink(about.repository.html_url, about.repository.full_name)),
			fact(t.licence, about.licenses && el("bdi", null, about.licenses)),
			fact(
				t.youMay,
				explanation !== null && [
					el("strong", null, t.roles[role]),
					el("span", {class: "quiet"}, explanation),
				],
			),
		),
	);
}

/** Its own, or that of the linked repository; where there is none, its admins are led to where it is written. @param {Required<Api.PackageFull>} about */
function readme(about) {
	const address = `${below("settings")}#readme`;
	if (!about.readme) return el("p", {class: "quiet"}, t.noReadme, " ", el("a", {href: address}, t.writeReadme));
	const {text, own} = readmeOf(about.readme);
	return [
		el(
			"h2",
			null,
			"README ",
			!own && el("span", {class: "quiet"}, t.readmeOf(/** @type {Api.PackageRepository} */ (about.repository).full_name)),
			own && about.viewer.role === "admin" && el("a", {href: address}, t.editReadme),
		),
		el("div", {class: "prose"}, markdown(text)),
	];
}

/** @param {Required<Api.PackageFull>} about */
function newest(about) {
	const versions = versionsOf(about.tags).slice(0, ROWS);
	if (versions.length === 0)
		return el(
			"div",
			{class: "empty"},
			icon("tag"),
			el("h2", null, t.noTags),
			el("a", {href: `${below("versions")}?view=all`}, t.allVersions),
		);
	return [
		pullCommand(versions, about),
		el("h2", null, t.tags),
		tagTable(versions),
		el("p", {class: "more"}, el("a", {href: below("versions")}, t.allTagsAndVersions)),
	];
}

page(full, async () => {
	const found = await api(`${path}?include=viewer,tags,readme,downloads`).catch(nullIfNotFound);
	if (found === null) {
		// what belongs to a package stands at its own address
		const shorter = location.pathname.replace(/\/package(\/[^/]+\/(versions|settings|\d+))$/, "$1");
		return shorter === location.pathname ? notFoundPage() : redirectTo(shorter + location.search);
	}
	const about = found.data,
		text = el("section", {class: "readme"}),
		own = new URL(about.html_url).pathname;
	// from a former name, or GitHub's address
	if (decodeURIComponent(own) !== decodeURIComponent(location.pathname)) return redirectTo(own);
	const shown = about.readme || about.viewer.role === "admin";
	if (shown) loadInto(text, async () => readme(about));
	return [
		el(
			"div",
			{class: "title"},
			el("h1", null, el("a", {href: `/${owner}`}, owner), " / ", el("bdi", null, name)),
			visibilityMark(about.visibility),
			el("a", {class: "button", href: below("versions")}, t.versions),
			about.viewer.role === "admin" && el("a", {class: "button", href: below("settings")}, t.settings),
		),
		about.description && el("p", {class: "lead"}, el("bdi", null, about.description)),
		el("div", {class: "columns"}, el("div", null, newest(about), shown && text), facts(about)),
	];
});
