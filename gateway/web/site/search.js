// /search?q=…: searches packages, users and organizations. A query with a slash, such as acme/w, searches the packages
// of one owner.
import {api, el, icon, list, page, redirectTo, t} from "./core.js";
import {packageTable} from "./listing.js";

const ROWS = 30;
const asked = new URLSearchParams(location.search);
const words = (asked.get("q") ?? "").trim();
const [, owner, name] = /^([a-z\d-]+)\/(\S*)$/i.exec(words) ?? [null, null, words];

/** @param {string} [after] */
function address(after) {
	return `/search?${new URLSearchParams({q: words, ...(after && {after})})}`;
}

/** Packages, where the next ones begin, and accounts: only by words, since a name with a slash is a package's. */
async function runSearch() {
	const after = asked.get("after") ?? "";
	const query = new URLSearchParams({after, per_page: String(ROWS), ...(name && {q: name})});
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

/** @param {Api.Account} one */
function account(one) {
	return el(
		"li",
		null,
		el("a", {class: "name", href: `/${one.login}`}, one.login),
		one.type === "Organization" && el("span", {class: "quiet"}, search.organization),
	);
}

page(words === "" ? search.title : words, async state => {
	const heading = el(
		"div",
		{class: "title"},
		el("h1", null, words === "" ? search.title : el("bdi", null, words)),
	);
	if (words === "") return [heading, el("p", {class: "lead"}, search.how)];
	const {data, next, accounts} = await runSearch();
	const whole = data.find((/** @type {Api.Package} */ one) => `${one.owner.login}/${one.name}` === words.toLowerCase());
	if (whole && data.length === 1) return redirectTo(new URL(whole.html_url).pathname);
	if (data.length + accounts.length === 0 && next === null && !asked.get("after"))
		return el(
			"div",
			{class: "empty"},
			icon("find"),
			el("h1", null, search.nothing(words)),
			el("p", null, state.user === null ? search.signInWhy : search.how),
		);
	return [
		heading,
		accounts.length > 0 && [
			el("h2", null, search.people),
			el("ul", {class: "accounts"}, accounts.map(account)),
			el("h2", null, t.packages),
		],
		data.length > 0 ? packageTable(data, true) : el("p", {class: "quiet"}, t.noPackageFits),
		(next !== null || asked.get("after")) &&
			el(
				"nav",
				{class: "pages", "aria-label": t.pages},
				asked.get("after") && el("a", {href: address()}, t.first),
				next !== null && el("a", {rel: "next", href: address(decodeURIComponent(next))}, t.next),
			),
	];
});
