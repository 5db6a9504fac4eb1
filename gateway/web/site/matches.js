// Lists of images across packages: the inventory search, and the violations of a pull policy.
import {ago, api, chip, el, fill, icon, loadInto, notice, t, table} from "./core.js";
import {policyBadge, severityBadge} from "./trust_marks.js";

const ROWS = 30;
const REQUESTS = 20; // for one click, because a response can have a cursor but no matches
const UNSCANNED_MAX = 1000; // the API stops counting there
const VULNERABILITY = /^[A-Z][A-Z\d]+(-[A-Z\d]+)*-\d+([-:]\d+)*$/; // CVE-2021-44228, GO-2024-2687, ELSA-2024-1234

/** @param {Api.InventoryMatch | Api.PolicyViolationMatch} match @param {import("./core.js").Child} details */
function matchRow({package: full, html_url, digest, tags, platforms, running, last_pulled_at}, details) {
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wraps"},
			el("a", {class: "name", href: new URL(html_url).pathname}, full),
			" ",
			el("span", {class: "tags"}, tags.slice(0, 3).map(tag => chip(tag)), tags.length > 3 && `+${tags.length - 3}`),
			el("span", {class: "detail"}, el("code", {title: digest}, digest.slice(7, 19)), " ", el("bdi", null, platforms.join(", "))),
		),
		el("td", {class: "wraps"}, details),
		el("td", {class: "wraps", "data-label": texts.running}, running?.join(", ") || null),
		el("td", {class: "time", "data-label": t.lastPull}, last_pulled_at ? ago(last_pulled_at, "short") : t.never),
	);
}

/**
 * A table that follows the API's cursors. It shows `empty` only after the last page.
 * @param {(cursor: Record<string, string>) => Promise<import("./core.js").Answer>} request
 * @param {{heading: string, details: (match: any) => any, empty: string, above?: (page: any) => any}} view
 */
function matchTable(request, {heading, details, empty, above}) {
	const top = el("div"),
		rows = table([texts.image, heading, texts.running, [t.lastPull, "time"]], [], {hidden: true}),
		end = el("div");
	const body = rows.tBodies[0];
	/** @type {string | null} */
	let cursor = null;
	let stale = false;
	const more = async () => {
		const wanted = body.rows.length + ROWS;
		fill(end, el("p", {class: "quiet"}, texts.searching));
		for (let sent = 0; sent < REQUESTS && body.rows.length < wanted; sent++) {
			const {data} = await request(cursor === null ? {} : {cursor});
			stale ||= data.stale;
			fill(top, above?.(data), stale && notice("warning", texts.stale));
			body.append(...data.matches.map((/** @type {any} */ match) => matchRow(match, details(match))));
			rows.hidden = body.rows.length === 0;
			cursor = data.cursor;
			if (cursor === null) return rows.hidden && el("div", {class: "empty"}, icon("find"), el("h2", null, empty));
		}
		return el("div", {class: "pages"}, el("button", {type: "button", click: () => loadInto(end, more)}, texts.more));
	};
	loadInto(end, more);
	return el("div", null, top, rows, end);
}

/** @param {string} path @param {Api.Policy} policy */
export function violationList(path, {mode, pending}) {
	const details = (/** @type {Api.PolicyViolationMatch} */ {policy}) => [
		policyBadge(policy.state),
		policy.violations.map(one => el("span", {class: "detail"}, el("bdi", null, one.message), one.upgrade_grace && [" · ", texts.upgradeGrace, ago(one.from)])),
	];
	const empty = pending ? texts.noViolationsYet : mode === "off" ? texts.noPolicy : texts.noViolations;
	/** @type {NonNullable<Api.PolicyViolationPage["former_names"]>} */
	const names = [];
	const request = async (/** @type {Record<string, string>} */ cursor) => {
		const answer = await api(`${path}?${new URLSearchParams(cursor)}`);
		for (const former of /** @type {typeof names} */ (answer.data.former_names ?? [])) {
			names.push(former);
			answer.data.matches.push(...former.matches.map(match => ({...match, package: former.name})));
		}
		return answer;
	};
	const above = () => names.map(one => notice("warning", texts.formerName(one.name, one.package), !one.complete && [" ", texts.formerNameIncomplete]));
	return [
		pending && notice("", texts.pending),
		matchTable(request, {heading: texts.violation, details, empty, above}),
	];
}

/** The API's parameters for the search in the URL. @param {URLSearchParams} asked */
function searchQuery(asked) {
	const words = (asked.get("q") ?? "").trim().replace(/^(cve|ghsa)-/i, prefix => prefix.toUpperCase());
	const isVulnerability = VULNERABILITY.test(words) || /^GHSA(-\w{4}){3}$/.test(words);
	const filters = [...(isVulnerability ? [] : ["below", "type"]), "pulled_within", "running", "tagged"];
	const used = filters.map(name => [name, (asked.get(name) ?? "").trim()]).filter(([, value]) => value !== "");
	return words === "" ? null : {[isVulnerability ? "vulnerability" : "component"]: words, ...Object.fromEntries(used)};
}

/** `unscanned` is a running total. @param {Api.Inventory} page */
function unscannedNotice({unscanned}) {
	if (unscanned === null) return notice("", texts.unscannedUnknown);
	return unscanned > 0 && notice("warning", texts.unscanned(unscanned, unscanned >= UNSCANNED_MAX));
}

/** @param {Api.InventoryMatch} match */
function componentList({components, component_count}) {
	const items = components.map(({name, version, path, vulnerability}) =>
		el(
			"div",
			null,
			el("bdi", null, name),
			" ",
			el("bdi", null, version),
			vulnerability && [" ", severityBadge(vulnerability.severity)],
			vulnerability?.fixed_in && el("span", {class: "detail"}, texts.fixedIn, el("bdi", null, vulnerability.fixed_in)),
			el("span", {class: "detail"}, el("bdi", null, path)),
		),
	);
	return [items, component_count > items.length && el("span", {class: "detail"}, t.andMore(component_count - items.length))];
}

/** The search form and its results. The search is kept in the URL. @param {string} path @param {typeof api} [call] */
export function inventory(path, call = api) {
	const asked = new URLSearchParams(location.search),
		query = searchQuery(asked);
	const input = (/** @type {string} */ name, /** @type {string} */ label) =>
		el("input", {type: "search", name, value: asked.get(name), required: name === "q", spellcheck: "false", placeholder: label, "aria-label": label});
	const box = (/** @type {string} */ name, /** @type {string} */ label) =>
		el("label", null, el("input", {type: "checkbox", name, value: "true", checked: asked.get(name) === "true"}), label);
	const within = asked.get("pulled_within") ?? "";
	const periods = Object.entries(within in texts.periods ? texts.periods : {...texts.periods, [within]: within});
	return [
		el(
			"form",
			{role: "search", "aria-label": t.accountPages.inventory},
			el("div", {class: "filters"}, input("q", texts.find), el("button", {type: "submit", class: "main"}, texts.search)),
			el(
				"div",
				{class: "filters"},
				input("below", texts.below),
				input("type", texts.type),
				el("select", {name: "pulled_within", "aria-label": t.lastPull}, periods.map(([value, text]) => el("option", {value, selected: value === within}, text))),
				box("running", texts.onlyRunning),
				box("tagged", texts.onlyTagged),
			),
		),
		query === null
			? el("div", {class: "empty"}, icon("list"), el("p", null, texts.why))
			: matchTable(cursor => call(`${path}?${new URLSearchParams({...query, ...cursor})}`), {
					heading: texts.components,
					details: componentList,
					empty: "vulnerability" in query ? texts.noVulnerability(query.vulnerability) : texts.noComponent(query.component),
					above: unscannedNotice,
				}),
	];
}
