// A version's findings, grouped by the upgrade that fixes them or as one list, and its components. All values come from
// images or from a scanner, and are untrusted.
import {api, badge, choice, count, el, fill, icon, loadInto, t, table} from "./core.js";
import {columnsOf, exportButton} from "./csv";
import {withParameters} from "./platforms";
import {severityBadge, severityBar, severityNames} from "./trust_marks";
import {texts} from "../text/findings";

/** @typedef {((id: string) => any) | null} ExceptionButton */
/** @typedef {"upgrades" | "vulnerabilities" | "components"} View the last segment of the list's route */

const ROWS = 20;

/** The query of the next page, or null. @param {string} links a Link header */
const nextQuery = links => /\?([^>]*)>; rel="next"/.exec(links)?.[1] ?? null;

/**
 * Shows a list that pages in place, by the response's Link header.
 * @param {HTMLElement} place @param {string} path @param {string[]} queries of the pages up to the wanted one
 * @param {(rows: any[]) => any} draw
 */
function showPage(place, path, queries, draw) {
	// Each request has its own element, so that a late response cannot replace a newer one.
	const content = el("div", {class: "tidy", tabindex: "-1"}, [...(place.firstChild?.childNodes ?? [])]);
	fill(place, content);
	loadInto(content, async () => {
		const {data, links} = await api(`${path}?${queries.at(-1)}`);
		const next = nextQuery(links);
		const turn = (/** @type {string} */ label, /** @type {string[]} */ to) =>
			el("button", {type: "button", click: () => showPage(place, path, to, draw).focus()}, label);
		const buttons = [queries.length > 1 && turn(t.previous, queries.slice(0, -1)), next && turn(t.next, [...queries, next])];
		return [draw(data), buttons.some(Boolean) && el("div", {class: "pages"}, buttons)];
	});
	return content;
}

/** @param {string | null} text */
const detail = text => text && el("span", {class: "detail"}, el("bdi", null, text));

/**
 * The cell that names a vulnerability, with a link to its advisory.
 * @param {Pick<Api.Finding, "id" | "url" | "summary" | "exploited"> & Partial<Api.Finding>} one
 */
export function vulnerabilityCell({id, url, summary, aliases, exploited, excepted}) {
	const attributes = {class: "name", title: aliases?.join(", ") || null};
	return el(
		"td",
		{class: "wide"},
		/^https?:\/\//i.test(url ?? "")
			? el("a", {...attributes, href: url, rel: "noopener noreferrer nofollow"}, el("bdi", null, id))
			: el("bdi", attributes, id),
		exploited && [" ", badge(texts.exploited, "danger", "warning")],
		excepted && [" ", badge(texts.excepted)],
		summary && el("span", {class: "about brief", title: summary}, el("bdi", null, summary)),
	);
}

/** @param {string} id of a vulnerability */
export function affectedLink(id) {
	return el("a", {href: `/security?${new URLSearchParams({q: id, id})}`}, texts.affected);
}

/**
 * @param {Api.Finding[]} rows @param {boolean} withComponent @param {boolean} withPlatforms
 * @param {ExceptionButton} exceptionButton
 */
function findingTable(rows, withComponent, withPlatforms, exceptionButton) {
	const row = (/** @type {Api.Finding} */ one) =>
		el(
			"tr",
			null,
			vulnerabilityCell(one),
			el("td", null, severityBadge(one.severity)),
			withComponent && el("td", {class: "wraps"}, el("bdi", {title: one.component.path}, one.component.name), detail(one.component.version)),
			withPlatforms && el("td", {class: "wraps quiet"}, one.platforms.map(name => name.replace(/^linux\//, "")).join(" ")),
			el("td", {class: "wraps", "data-label": one.fixed_in && texts.fixedIn}, one.fixed_in ? el("bdi", null, one.fixed_in) : texts.noFix),
			el("td", {class: "links"}, affectedLink(one.id), exceptionButton && !one.excepted && exceptionButton(one.id)),
		);
	const headings = [texts.vulnerability, texts.severity, withComponent && texts.component, withPlatforms && t.platforms, texts.fixedIn, ""];
	return table(headings, rows.map(row));
}

/** @param {Record<string, number>} counts */
const totalOf = counts => Object.keys(severityNames).reduce((sum, severity) => sum + counts[severity], 0);

/** "log4j-core 2.14.1 → 2.17.1, fixes 3", with the severities. @param {Api.ComponentUpgrade} upgrade */
export function upgradeLine({name, version, upgrade_to, counts, exploited}) {
	const numbers = /** @type {Record<string, number>} */ (counts);
	return [
		el(
			"span",
			{class: "what"},
			el("bdi", {class: "name"}, name),
			el("span", {class: "quiet"}, el("bdi", null, version), upgrade_to && [" → ", el("bdi", {class: "chip"}, upgrade_to)]),
			exploited && badge(texts.exploited, "danger", "warning"),
		),
		el("span", {class: "quiet"}, upgrade_to ? texts.fixes(count(numbers.fixable), count(totalOf(numbers))) : texts.noFixYet),
		severityBar(numbers),
	];
}

/** @param {Api.ImageComponent} one */
function componentRow({name, version, type, purl, path}) {
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("bdi", {class: "name", title: purl}, name), detail(path)),
		el("td", {class: "wraps"}, el("bdi", null, version)),
		el("td", {class: "wraps"}, el("bdi", null, type)),
	);
}

/**
 * Exports all pages of the findings or the components.
 * @param {string} path of the version @param {View} view @param {string[][]} filters @param {string | false} gap
 */
function listExport(path, view, filters, gap) {
	const list = view === "components" ? view : "vulnerabilities";
	const columns = view === "components" ? columnsOf(["name", "version", "type", "purl", "path"]) : {
		...columnsOf(["id", "severity", "exploited", "excepted"]),
		component: (/** @type {Api.Finding} */ one) => one.component.name,
		...columnsOf(["version", "type", "path"], one => one.component),
		...columnsOf(["fixed_in", "platforms", "aliases", "summary", "url"]),
	};
	return exportButton(list, columns, async query => {
		const {data, links} =
			await api(`${path}/${list}?${query ?? new URLSearchParams([...filters, ["per_page", "100"]])}`);
		return {items: data, next: nextQuery(links), gap};
	});
}

/**
 * The three lists, of which one is visible, and their filters.
 * @param {string} path of the version @param {boolean} withPlatforms @param {ExceptionButton} exceptionButton
 * @param {{partial: boolean, stale: boolean}} scan why the lists may be incomplete
 */
export function findings(path, withPlatforms, exceptionButton, {partial, stale}) {
	const asked = new URLSearchParams(location.search);
	let view = /** @type {View} */ (["vulnerabilities", "components"].find(one => one === asked.get("view")) ?? "upgrades");
	const place = el("div", {class: "findings"}),
		exporter = el("span");

	/** @param {Api.ComponentUpgrade} upgrade @param {number} at */
	const group = (upgrade, at) => {
		const more = totalOf(/** @type {Record<string, number>} */ (upgrade.counts)) - upgrade.findings.length;
		const showAll = () => {
			input.value = upgrade.name.slice(0, 128);
			show("vulnerabilities").focus();
		};
		return el(
			"details",
			{class: "upgrade", open: at === 0 || input.value.trim() !== ""},
			el("summary", null, icon("down"), upgradeLine(upgrade)),
			findingTable(upgrade.findings, false, withPlatforms, exceptionButton),
			more > 0 && el("div", {class: "more"}, el("button", {type: "button", class: "link", click: showAll}, t.andMore(more))),
		);
	};
	/** @type {Record<View, (rows: any[]) => any>} */
	const draw = {
		upgrades: rows => el("div", {class: "upgrades"}, rows.map(group)),
		vulnerabilities: rows => findingTable(rows, true, withPlatforms, exceptionButton),
		components: rows => table([texts.component, texts.version, t.type], rows.map(componentRow)),
	};
	const show = (/** @type {View} */ chosen) => {
		view = chosen;
		for (const button of buttons) button.setAttribute("aria-pressed", String(button.value === view));
		severity.hidden = fixable.parentElement.hidden = view === "components";
		const filters = [["q", input.value.trim()], ...(view === "components" ? [] : [["severity", severity.value], ["fixable", fixable.checked ? "true" : ""]])];
		history.replaceState(null, "", withParameters({view: view === "upgrades" ? null : view, ...Object.fromEntries(filters.map(([name, value]) => [name, value || null]))}));
		const used = filters.filter(([, value]) => value !== "");
		const gap = partial ? texts.partialExport : stale && view !== "components" && texts.staleExport;
		fill(exporter, listExport(path, view, used, gap));
		return showPage(place, `${path}/${view}`, [String(new URLSearchParams([...used, ["per_page", String(ROWS)]]))], rows =>
			rows.length > 0 ? draw[chosen](rows) : used.length > 0 && el("p", {class: "quiet"}, texts.noMatch),
		);
	};
	const apply = () => show(view);

	const buttons = /** @type {View[]} */ (Object.keys(draw)).map(value => el("button", {type: "button", value, click: () => show(value)}, texts.views[value]));
	/** @type {[string, string][]} */
	const levels = ["critical", "high", "medium", "low"].map(one => [one, texts.atLeast(severityNames[one], one === "critical")]);
	const input = el("input", {type: "search", maxlength: "128", placeholder: texts.find, "aria-label": texts.find, value: asked.get("q"), input: apply}),
		severity = choice(texts.severity, [["", texts.anySeverity], ...levels], asked.get("severity") ?? "", apply),
		fixable = el("input", {type: "checkbox", checked: asked.has("fixable"), change: apply});
	const tools = el("div", {class: "filters"}, el("div", {class: "switch"}, buttons), el("form", {submit: (/** @type {Event} */ event) => event.preventDefault()}, input),
		severity, el("label", null, fixable, texts.onlyFixable), exporter);
	apply();
	return [tools, place];
}
