// /search?q=…: searches packages, users and organizations. A query with a slash, such as acme/w, searches the packages
// of one owner. An image reference opens its version, and a digest finds the packages that have it.
import {accountAddress, api, avatar, el, icon, list, OWNER, page, pager, redirectTo, t} from "./core.js";
import {packageTable} from "./package_table.js";
import {newLoginOf} from "./renamed.js";

const ROWS = 30;
const asked = new URLSearchParams(location.search);
const words = (asked.get("q") ?? "").trim();
// Also accepts a pasted pull command, and a reference with a scheme and host.
const pasted = words.replace(/^(\w+ (image )?pull |FROM )?(\w+:\/\/)?/, "");
const reference = (await beginsWithOwner(pasted)) ? pasted : pasted.replace(/^([^/\s]*[.:][^/\s]*|localhost)\//, "");
const digest = /^(sha(256|512):[\da-f]{7,128}|[\da-f]{64})$/i.test(words) && words.toLowerCase().replace(/^(?!sha)/, "sha256:");
const [, owner, name, version] = new RegExp(`^(${OWNER})/([^\\s:@]*)(?:(?::[^\\s@]*)?@|:)?(\\S*)$`, "i").exec(reference) ?? [
	null,
	null,
	digest || words,
	digest || "",
];
// The query as a package name without its owner, such as team/web or app:1.0.
const [, bareName, bareVersion] = /^(?!sha\d+:)([\w.-]+(?:\/[\w.-]+)*)(?:(?:(?::[^\s@]*)?@|:)(\S+))?$/.exec(reference) ?? [];

/** A first component with a dot is a host, unless it owns packages that the viewer can read. @param {string} text */
async function beginsWithOwner(text) {
	const first = new RegExp(`^(${OWNER})/`, "i").exec(text)?.[1] ?? "";
	if (!first.includes(".") || first === location.host) return false;
	return list(`packages?after=&per_page=1&owner=${first}`, 1).then(({data}) => data.length > 0, () => false);
}

/** @param {string} [after] */
function address(after) {
	return `/search?${new URLSearchParams({q: words, ...(after && {after})})}`;
}

/** The API rejects a query that is too long, or has no letter or digit. @param {string} text */
const isSearchable = text => /[A-Za-z\d\P{ASCII}]/u.test(text) && [...text].length <= 256;

/** Returns packages, the next cursor and accounts. A query with a slash matches only packages. */
async function runSearch() {
	if (name && !isSearchable(name)) return {data: [], next: null, accounts: []};
	const after = asked.get("after") ?? "";
	const query = new URLSearchParams({after, per_page: String(ROWS), include: "summary", ...(name && {q: name})});
	if (owner) {
		query.set("owner", owner.toLowerCase());
		return {...(await list(`packages?${query}`, ROWS)), accounts: []};
	}
	let {data, next} = await api(`search?${query}`);
	const {accounts} = data;
	data = data.packages;
	if (next !== null && data.length < ROWS) {
		query.set("after", decodeURIComponent(next));
		const more = await list(`packages?${query}`, ROWS - data.length);
		data = data.concat(more.data);
		next = more.next;
	}
	return {data, next, accounts};
}

/** If the query finds nothing, searches all owners for the package name in it. */
async function searchWithFallback() {
	const found = await runSearch();
	if (found.data.length + found.accounts.length > 0 || found.next !== null || !bareName || !(owner || bareVersion)) return found;
	if (!isSearchable(bareName)) return found;
	const query = new URLSearchParams({after: asked.get("after") ?? "", per_page: String(ROWS), include: "summary", q: bareName});
	return {...(await list(`packages?${query}`, ROWS)), accounts: []};
}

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
	const [{data: found, next, accounts}, owned] = await Promise.all([searchWithFallback(), ownerPackages()]);
	/** @type {Api.Package[]} */
	const data = [...new Map([...found, ...owned].map(one => [one.id, one])).values()];
	const exact = data.find(one => digest || `${one.owner.login}/${one.name}` === `${owner}/${name}`.toLowerCase());
	if (exact && ((data.length === 1 && next === null) || (owner && (version || reference !== words))))
		return redirectTo(new URL(exact.html_url).pathname + (version ? `?${new URLSearchParams({version})}` : ""));
	if (bareVersion && data.length === 1 && next === null && data[0].name === bareName)
		return redirectTo(`${new URL(data[0].html_url).pathname}?${new URLSearchParams({version: bareVersion})}`);
	if (data.length + accounts.length === 0 && next === null && !asked.get("after")) {
		// Lists print a digest as 12 hex digits.
		if (/^[\da-f]{12,63}$/i.test(words)) return redirectTo(`/search?q=sha256:${words}`);
		const renamed = owner && (await newLoginOf(owner, state));
		if (renamed) return redirectTo(`/search?${new URLSearchParams({q: renamed + reference.slice(owner.length)})}`);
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
		accounts.length > 0 && [
			el("h2", null, search.people),
			el("ul", {class: "accounts"}, accounts.map(account)),
			el("h2", null, t.packages),
		],
		data.length > 0 ? packageTable(data, true) : el("p", {class: "quiet"}, t.noPackageFits),
		owned.length >= ROWS && el("p", {class: "more"}, el("a", {href: accountAddress(words.toLowerCase())}, search.allOf(words))),
		pager(asked.get("after") ? address() : null, next === null ? null : address(decodeURIComponent(next))),
	];
});
