// Lists of images across packages: the results of an inventory search, and the violations of a pull policy.
import {ago, api, badge, chip, el, fill, icon, loadInto, notice, t, table} from "./core.js";
import {columnsOf, exportButton} from "./csv";
import {statusMarks} from "./marks";
import {violationText} from "./reason";
import {withPlainHyphens} from "./search_results";
import {severityBadge} from "./trust_marks";
import {texts} from "../text/matches";

const ROWS = 100;
const REQUESTS = 20; // for one click, because a response can have a cursor but no matches
const UNSCANNED_MAX = 1000; // the API stops counting there
const TAGS_MAX = 100; // the API lists no more
// CVE-2021-44228, GO-2024-2687, ELSA-2024-1234, GHSA-jfh8-c2jp-5v3q
const VULNERABILITY = /^([A-Z][A-Z\d]+(-[A-Z\d]+)*-\d+([-:]\d+)*|GHSA(-\w{4}){3})$/;

/** @typedef {Api.InventoryMatch | Api.PolicyViolationMatch | Api.SecurityImage} Match */

/** The first columns of an export. @type {import("./csv.js").Columns} */
export const imageColumns = {
	...columnsOf(["package", "tags", "digest", "platforms", "running", "last_pulled_at", "html_url"]),
	tags: ({tags}) => (tags.length < TAGS_MAX ? tags : [...tags, "…"]),
	running: match => match.running ?? "(hidden)",
};

/** @param {Match} match */
const isRunning = ({running}) => running !== null && running.length > 0;

/** @param {Match["running"]} running null if the viewer may not see the clusters, which is not the same as none */
function clusterList(running) {
	if (running === null) return el("span", {class: "quiet", title: texts.hiddenWhy}, texts.hidden);
	return running.length > 0 && el("span", {class: "tags"}, running.map(cluster => badge(cluster, "good")));
}

/** @param {Match} match @param {import("./core.js").Child} details */
function matchRow({package: full, html_url, digest, tags, platforms, running, last_pulled_at, status}, details) {
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wraps"},
			el("a", {class: "name", href: new URL(html_url).pathname + (byId ? "?tab=vulnerabilities" : "")}, full),
			" ",
			el("span", {class: "tags"}, tags.slice(0, 3).map(tag => chip(tag)),
				tags.length > 3 && (tags.length < TAGS_MAX ? `+${tags.length - 3}` : "…")),
			statusMarks({status}, new URL(html_url).pathname),
			el("span", {class: "detail"}, el("code", {title: digest}, digest.slice(7, 19)), " ", el("bdi", null, platforms.join(", "))),
		),
		el("td", {class: "wraps"}, details),
		el("td", {class: "wraps", "data-label": texts.running}, clusterList(running)),
		el("td", {class: "time", "data-label": t.lastPull}, last_pulled_at ? ago(last_pulled_at, "short") : t.never),
	);
}

/** @param {string} heading @param {Match[]} matches @param {(match: any) => any} details the cell under `heading` */
export function imageTable(heading, matches, details) {
	return table([texts.image, heading, texts.running, [t.lastPull, "time"]], matches.map(match => matchRow(match, details(match))));
}

/**
 * A table that follows the API's cursors, with running images first. It shows `empty` only after the last page.
 * @param {(cursor: Record<string, string>) => Promise<import("./core.js").Answer>} request
 * @param {{heading: string, details: (match: any) => any, empty: () => any, above: (page: any, matches: any[]) => any}} view
 */
function matchTable(request, {heading, details, empty, above}) {
	const top = el("div"),
		end = el("div");
	/** @type {Match[]} */
	const matches = [];
	/** @type {string | null} */
	let cursor = null;
	let stale = false;
	const more = async () => {
		const wanted = matches.length + ROWS;
		fill(end, el("p", {class: "quiet"}, texts.searching));
		for (let sent = 0; sent < REQUESTS && matches.length < wanted; sent++) {
			const {data} = await request({per_page: String(ROWS), ...(cursor !== null && {cursor})});
			stale ||= data.stale;
			matches.push(...data.matches);
			matches.sort((one, other) => Number(isRunning(other)) - Number(isRunning(one)));
			fill(top, above(data, matches), stale && notice("warning", texts.stale), matches.length > 0 && imageTable(heading, matches, details));
			cursor = data.cursor;
			if (cursor === null) return matches.length === 0 && el("div", {class: "empty"}, icon("find"), await empty());
		}
		return el("div", {class: "pages"}, el("button", {type: "button", click: () => loadInto(end, more)}, texts.more));
	};
	loadInto(end, more);
	return el("div", null, top, end);
}

/** @param {Api.PolicyViolationMatch | Api.SecurityImage} match */
export function violationDetails({policy}) {
	return policy.violations.map(one => el("div", null, el("bdi", null, violationText(one.message))));
}

/** @param {string} path @param {Api.Policy} policy */
export function violationList(path, {mode, pending}) {
	const empty = () => el("h2", null, pending ? texts.noViolationsYet : mode === "off" ? texts.noPolicy : texts.noViolations);
	/** @type {NonNullable<Api.PolicyViolationPage["former_names"]>} */
	const names = [];
	const request = async (/** @type {Record<string, string>} */ cursor) => {
		const answer = await api(`${path}?${new URLSearchParams(cursor)}`);
		for (const former of /** @type {typeof names} */ (answer.data.former_names ?? [])) {
			names.push(former);
			// The verdict under a former name differs from the image's own status.
			answer.data.matches.push(...former.matches.map(match => ({...match, package: former.name,
				status: [{state: match.policy.state.replace("waiting", "checking")}]})));
		}
		return answer;
	};
	const above = () => names.map(one => notice("warning", texts.formerName(one.name, one.package), !one.complete && [" ", texts.formerNameIncomplete]));
	return [
		pending && notice("", texts.pending),
		matchTable(request, {heading: texts.violation, details: violationDetails, empty, above}),
	];
}

const asked = new URLSearchParams(location.search);
const subject = withPlainHyphens(asked.get("q") ?? "").trim().replace(/^(cve|ghsa)-/i, prefix => prefix.toUpperCase());
const byId = VULNERABILITY.test(subject) || asked.get("id") === subject;

/** The query of the search for a vulnerability. `id` marks an ID that looks like a component's name. @param {string} id */
export const searchFor = id => ({q: id, id: !VULNERABILITY.test(id) && id});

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

/** The controls that narrow the search in the URL. */
export function searchFilters() {
	const input = (/** @type {string} */ name, /** @type {string} */ label) =>
		el("input", {type: "search", name, value: asked.get(name), spellcheck: "false", placeholder: label, "aria-label": label});
	const box = (/** @type {string} */ name, /** @type {string} */ label) =>
		el("label", null, el("input", {type: "checkbox", name, value: "true", checked: asked.get(name) === "true"}), label);
	const within = asked.get("pulled_within") ?? "";
	const periods = Object.entries(Object.hasOwn(texts.periods, within) ? texts.periods : {...texts.periods, [within]: within});
	return el(
		"div",
		{class: "filters"},
		asked.has("id") && el("input", {type: "hidden", name: "id", value: asked.get("id")}),
		!byId && [input("below", texts.below), input("type", texts.type)],
		el("select", {name: "pulled_within", "aria-label": t.lastPull}, periods.map(([value, text]) => el("option", {value, selected: value === within}, text))),
		box("running", texts.onlyRunning),
		box("in_use", texts.onlyInUse),
		box("tagged", texts.onlyTagged),
	);
}

/** One row for each component of each match. @param {(query: Record<string, string>) => Promise<any>} request */
function searchExport(request) {
	/** @type {import("./csv.js").Columns} */
	const columns = {
		...imageColumns,
		component: row => row.component.name,
		version: row => row.component.version,
		path: row => row.component.path,
		vulnerability: row => row.component.vulnerability?.id,
		severity: row => row.component.vulnerability?.severity,
		fixed_in: row => row.component.vulnerability?.fixed_in,
		component_count: row => row.component_count,
	};
	return exportButton("affected-images", columns, async cursor => {
		/** @type {Api.Inventory} */
		const page = (await request({per_page: String(ROWS), cursor: cursor ?? ""})).data;
		const gap = page.matches.some(match => match.component_count > match.components.length)
			? texts.firstComponents
			: page.unscanned ? texts.unscanned(page.unscanned, page.unscanned >= UNSCANNED_MAX)
			: page.stale && texts.stale;
		return {items: page.matches.flatMap(match => match.components.map(component => ({...match, component}))),
			next: page.cursor, gap};
	});
}

/**
 * The results of the search in the URL.
 * @param {(query: Record<string, any>) => Promise<import("./core.js").Answer>} call @param {string} scope names the packages
 * @param {() => Promise<HTMLElement[]>} similar links to components with a similar name
 * @param {typeof api} read for pull records
 */
export function searchResults(call, scope, similar, read) {
	const filters = [...(byId ? [] : ["below", "type"]), "pulled_within", "running", "in_use", "tagged"];
	const query = {[byId ? "vulnerability" : "component"]: subject, ...Object.fromEntries(filters.map(name => [name, asked.get(name)?.trim()]))};
	const request = (/** @type {Record<string, string>} */ page) => call({...query, ...page});
	const shown = new Set();
	const isNew = (/** @type {Match} */ {package: name, digest}) => !shown.has(name + digest) && shown.add(name + digest);
	// The running images can be on any page, so a result with several pages begins with a search for them.
	const runningFirst = async (/** @type {Record<string, string>} */ page) => {
		const answer = await request(page);
		const running = !page.cursor && answer.data.cursor !== null && query.running !== "true" && (await request({...page, running: "true"}));
		answer.data.matches = [...(running ? running.data.matches : []), ...answer.data.matches].filter(isNew);
		return answer;
	};
	const onlyRunning = asked.get("running") === "true" && !location.pathname.startsWith("/admin/");
	// `unscanned` is a running total.
	const above = (/** @type {Api.Inventory} */ {unscanned, cursor}, /** @type {Api.InventoryMatch[]} */ matches) => {
		const hidden = matches.some(match => match.running === null);
		const records = el("div");
		const load = async () => (await import("./pull_records.js")).pullRecords([...matches], read, cursor !== null);
		const whoPulled = el("button", {type: "button", click: () => loadInto(records, load)}, texts.whoPulled);
		return [
			records,
			matches.length > 0 && el("div", {class: "tools"},
				el("h2", null, texts.found(matches.length, matches.filter(isRunning).length, cursor !== null, hidden)),
				whoPulled, searchExport(request)),
			(hidden || onlyRunning) && el("p", {class: "hint"}, texts.hiddenWhy),
			!!unscanned && notice("warning", texts.unscanned(unscanned, unscanned >= UNSCANNED_MAX)),
		];
	};
	const empty = async () => {
		const names = byId ? [] : await similar();
		return [
			el("h2", null, byId ? texts.noVulnerability(subject) : texts.noComponent(subject)),
			el("p", null, texts.searched(scope, filters.some(name => asked.get(name)))),
			names.length > 0 && el("p", null, texts.similar, " ", el("span", {class: "tags"}, names)),
		];
	};
	return matchTable(runningFirst, {heading: texts.components, details: componentList, empty, above});
}
