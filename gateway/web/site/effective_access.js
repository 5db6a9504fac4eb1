// The list of who can access which package, as a page with filters or as a part of another page.
import {ago, api, el, fill, loadInto, onSubmit, t, table} from "./core.js";
import {columnsOf, exportButton} from "./csv";
import {reasonText} from "./reason";
import {texts} from "../text/effective_access";

const ROWS = 50;
const MOST_REQUESTS = 20; // for one click; a page can be empty although the list continues

const COLUMNS = {
	...columnsOf(["owner", "package", "pattern", "type", "name", "role", "explanation"]),
	reasons: (/** @type {Api.EffectiveAccess} */ one) => one.reasons.map(r => `${r.role}: ${r.text}`).join(" | "),
	...columnsOf(["last_sign_in_at", "last_token_use_at", "issuers"], one => one.activity),
	...columnsOf(["creator"]),
	activity_hidden: (/** @type {Api.EffectiveAccess} */ one) => one.type === "user" && one.activity === null,
};

/** @param {Api.EffectiveAccess} entry */
function row({owner, package: name, pattern, type, name: holder, explanation, reasons, activity}) {
	const note = (/** @type {any} */ text) => el("div", {class: "quiet"}, text);
	const time = (/** @type {string} */ label, /** @type {string | null | undefined} */ at) =>
		el("td", {class: "time", "data-label": at && label},
			at ? ago(at, "short") : activity === null && type === "user" && el("span", {class: "quiet"}, texts.hidden));
	const others = reasons.map(one => `${one.role}: ${one.text}`).filter(text => !explanation.startsWith(text));
	const href = `/users/${owner}/packages/container/package/${encodeURIComponent(name ?? "")}`;
	return el(
		"tr",
		null,
		el("td", {class: "wraps"},
			name ? el("a", {href}, `${owner}/${name}`) : el("code", null, owner ? `${owner}/${pattern}` : "*")),
		el("td", {class: "wraps"}, el("strong", null, holder ?? texts.types[type]), holder && note(texts.types[type])),
		el("td", {class: "wraps"}, reasonText(explanation), others.map(reasonText).map(note),
			activity?.issuers.map(texts.issuer).map(note)),
		time(texts.lastSignIn, activity?.last_sign_in_at),
		time(texts.lastTokenUse, activity?.last_token_use_at),
	);
}

/** @param {string} path @param {Record<string, string>} filters @param {typeof api} call */
function pagedList(path, filters, call) {
	const read = async (/** @type {string | null} */ after, size = 100) => {
		const query = new URLSearchParams({...filters, push_rules: "true", per_page: String(size), after: after ?? ""});
		const {data, next} = await call(`${path}?${query}`);
		return {items: data, next};
	};
	const rows = el("div"),
		footer = el("div", {class: "line below"}),
		headings = [texts.filters.package, texts.who, texts.why, [texts.lastSignIn, "time"], [texts.lastTokenUse, "time"]];
	/** @type {HTMLElement[]} */
	const shown = [];
	/** @type {string | null} */
	let cursor = "";
	const load = async () => {
		const wanted = shown.length + ROWS;
		fill(footer);
		for (let i = 0; i < MOST_REQUESTS && cursor !== null && shown.length < wanted; i++) {
			const {items, next} = await read(cursor, ROWS);
			shown.push(...items.map(row));
			cursor = next;
		}
		if (shown.length > 0) fill(rows, table(headings, shown, {class: "rows access"}));
		else if (cursor === null) return el("p", {class: "quiet"}, texts.none);
		return [
			cursor !== null && el("button", {type: "button", click: () => loadInto(footer, load)}, texts.more),
			exportButton("access", COLUMNS, read),
			exportButton("access", null, read),
		];
	};
	loadInto(footer, load);
	return el("div", null, rows, footer);
}

/** A list that loads itself, in the compact form. @param {string} path @param {Record<string, string>} [filters] */
export function accessList(path, filters = {}, call = api) {
	const list = el("div"),
		show = () => fill(list, pagedList(path, {...filters, compact: String(!full.checked)}, call)),
		full = el("input", {type: "checkbox", change: show}),
		oneHolder = Object.entries(filters).some(([name, value]) => name !== "package" && value !== "");
	show();
	return el("div", null, !oneHolder && el("p", null, el("label", null, full, " ", texts.everyPerson)), list);
}

/** The part of a team's or robot's page. @param {string} org @param {Record<string, string>} filters */
export function accessSection(org, filters) {
	const list = accessList(`orgs/${org}/effective-access`, filters);
	return el("section", {class: "part"}, el("h2", null, t.accountPages.access), list);
}

/** The list with the filters of the page's URL. @param {string} place a path below /api/v3 */
export function accessReview(place, call = api) {
	const asked = new URLSearchParams(location.search),
		fields = Object.entries(texts.filters).filter(([name]) => name !== "team" || place !== "user"),
		filters = Object.fromEntries(fields.map(([name]) => [name, asked.get(name)?.trim() ?? ""]));
	const inputs = fields.map(([name, label]) =>
		el("input", {name, value: filters[name], size: "12", maxlength: "300", placeholder: label, "aria-label": label}),
	);
	const form = el("form", {role: "search", class: "tools"}, inputs, el("button", {type: "submit"}, texts.filter)),
		wrong = el("p", {class: "wrong", role: "alert"});
	const apply = async () => {
		const query = new URLSearchParams(inputs.map(({name, value}) => [name, value])),
			// Pages show a team by its name, but the API takes its slug.
			[, prefix = "", name] = /^([\w.-]+\/)?(.*)$/.exec(query.get("team") ?? "") ?? [],
			owner = prefix.slice(0, -1) || place.split("/")[1];
		if (name && owner) query.set("team", prefix + (await (await import("./organization.js")).teamSlug(name, owner)));
		await call(`${place}/effective-access?${query}&per_page=1&after=`); // so that an error appears at its field
		location.search = String(query);
	};
	return [
		el("p", {class: "quiet"}, texts.about),
		onSubmit(form, wrong, apply),
		wrong,
		accessList(`${place}/effective-access`, filters, call),
	];
}
