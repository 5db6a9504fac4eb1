// /search?q=…: shows the images, packages and accounts that the API finds. A query that identifies one image or package
// opens it.
import {accountAddress, ago, api, avatar, command, el, icon, list, OWNER, page, pager, redirectTo, t} from "./core.js";
import {chosenClient, pullCommand, registry} from "./commands";
import {statusMarks} from "./marks";
import {packageTable} from "./package_table";
import {newLoginOf} from "./renamed";
import {imageAddress, imageName, isSearchable, withPlainHyphens} from "./search_results";
import {search} from "../text/search";

const ROWS = 30;
const asked = new URLSearchParams(location.search);
const words = withPlainHyphens(asked.get("q") ?? "").trim();
const isDigest = /^sha(256|512):/i.test(words);
const NOTHING = {
	packages: [], accounts: [], images: [], deleted_images: [], query: {owner: null, name: "", version: ""}, next: null,
};

/** @param {string} [after] */
function address(after) {
	return `/search?${new URLSearchParams({q: words, ...(after && {after})})}`;
}

/** Pages may be short, so this reads up to five. @returns {Promise<Api.SearchResults & {next: string | null}>} */
async function runSearch() {
	const query = new URLSearchParams({q: words, per_page: String(ROWS), include: "summary"});
	const load = (/** @type {string} */ after) => api(`search?${query}&after=${after}`);
	let {data, next} = isSearchable(words)
		? await load(encodeURIComponent(asked.get("after") ?? ""))
		: {data: NOTHING, next: null};
	if (isDigest && data.images) return {...data, packages: [], next: null};
	for (let more = 0; next !== null && data.packages.length < ROWS && more < 4; more++) {
		const part = await load(next);
		data = {...data, packages: [...data.packages, ...part.data.packages]};
		next = part.next;
	}
	return {...NOTHING, ...data, next};
}

/**
 * The address of the only result that the query can mean, if any.
 * @param {Awaited<ReturnType<typeof runSearch>>} found
 */
function onlyResult({images: live, deleted_images, packages, accounts, next, query: {owner, name, version}}) {
	const images = live.length > 0 ? live : deleted_images;
	const lower = name.toLowerCase(), alone = packages.length === 1 && next === null;
	const isNamed = (/** @type {string} */ full) => full === lower || full.replace(/^.*?\//, "") === lower;
	if (images.length === 1 && (name ? isNamed(images[0].package) : packages.length + accounts.length === 0))
		return imageAddress(images[0]);
	const exact = packages.find(one => one.name === lower);
	if (!exact || images.length > 0) return null;
	const isPasted = words.toLowerCase() !== `${owner}/${lower}`;
	if (!(owner ? alone || isPasted : alone && version && !words.includes(" "))) return null;
	// The package's page explains why the version is missing.
	return new URL(exact.html_url).pathname + (version ? `?${new URLSearchParams({version})}` : "");
}

/** @param {Api.FoundImage} one */
function image(one) {
	return el(
		"li",
		{"data-row": true},
		el("a", {class: "name", href: imageAddress(one)}, imageName(one)),
		statusMarks(one, imageAddress(one)),
		el("span", {class: "quiet"}, " · ", search.matched[one.matched], " · ", ago(one.created_at)),
		command(pullCommand(chosenClient(), one.reference.replace(/^[^/]*/, registry))),
	);
}

/** Its page offers to restore it. @param {Api.FoundImage} one */
const deletedImage = one => el("li", {"data-row": true}, el("a", {class: "name", href: imageAddress(one)}, imageName(one)));

/** The newest packages of the account that the query names. @returns {Promise<Api.Package[]>} */
async function ownerPackages() {
	if (asked.get("after") || !new RegExp(`^(?=.{1,255}$)${OWNER}$`, "i").test(words)) return [];
	return (await list(`packages?after=&per_page=${ROWS}&include=summary&owner=${words.toLowerCase()}`, ROWS)).data;
}

/** @param {Api.Account} one */
function account(one) {
	return el(
		"li",
		null,
		avatar(one.login, one.type === "Organization"),
		" ",
		el("a", {class: "name", href: accountAddress(one.login)}, one.login),
		one.type === "Organization" && el("span", {class: "quiet"}, search.organization),
	);
}

page(words === "" ? search.title : words, async state => {
	const heading = el(
		"div",
		{class: "title"},
		el("h1", null, words === "" ? search.title : el("bdi", null, words)),
	);
	if (/^(CVE-\d{4}-\d+|GHSA(-\w{4}){3})$/i.test(words)) return redirectTo(`/security?q=${words}`);
	if (words === "") return [heading, el("p", {class: "lead"}, search.how)];
	const [found, owned] = await Promise.all([runSearch(), ownerPackages()]);
	const {images, deleted_images: deleted, accounts, next, query} = found, only = onlyResult(found);
	if (only !== null) return redirectTo(only);
	/** @type {Api.Package[]} */
	const data = [...new Map([...found.packages, ...owned].map(one => [one.id, one])).values()];
	if (images.length + deleted.length + data.length + accounts.length === 0 && next === null && !asked.get("after")) {
		const owner = new RegExp(`^(${OWNER})/`, "i").exec(query.name)?.[1];
		const renamed = owner && (await newLoginOf(owner, state));
		if (renamed) return redirectTo(`/search?q=${encodeURIComponent(words.replace(`${owner}/`, `${renamed}/`))}`);
		const short = /^sha(256|512):[\da-f]{0,6}$/i.test(words),
			hint = state.user === null ? search.signInWhy : search.how;
		return el(
			"div",
			{class: "empty"},
			icon("find"),
			el("h1", null, short ? search.shortDigest : search.nothing(words)),
			el("p", null, short ? search.shortDigestWhy : hint),
			!short && state.user !== null && el("a", {class: "button", href: `/security?${new URLSearchParams({q: words})}`}, search.inImages),
		);
	}
	return [
		heading,
		images.length > 0 && [el("h2", null, search.images), el("ul", {class: "found-images"}, images.map(image))],
		deleted.length > 0 && [el("h2", null, search.deleted), el("ul", {class: "found-images"}, deleted.map(deletedImage))],
		found.more_images && el("p", {class: "quiet"}, search.moreImages),
		accounts.length > 0 && [el("h2", null, search.people), el("ul", {class: "accounts"}, accounts.map(account))],
		data.length > 0 && [images.length + deleted.length + accounts.length > 0 && el("h2", null, t.packages), packageTable(data, true)],
		data.length + images.length + deleted.length === 0 && el("p", {class: "quiet"}, t.noPackageFits),
		owned.length >= ROWS && el("p", {class: "more"}, el("a", {href: accountAddress(words.toLowerCase())}, search.allOf(words))),
		pager(asked.get("after") ? address() : null, next === null ? null : address(decodeURIComponent(next))),
	];
});
