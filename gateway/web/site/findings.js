// The tables of a version's vulnerabilities and components, with filters and paging. All values come from images or
// from a scanner, and are untrusted.
import {api, badge, choice, el, fill, loadInto, t, table} from "./core.js";
import {severityBadge, severityNames} from "./trust_marks.js";

const ROWS = 20;

/**
 * A list that pages in place, by the response's Link header. `show` loads its first page with these filters.
 * @param {string} path @param {(rows: any[], filtered: boolean) => any} draw
 */
function pagedList(path, draw) {
	const place = el("div");
	/** @param {string[]} queries of the pages up to the wanted one @param {boolean} filtered */
	const load = (queries, filtered) => {
		// Each request has its own element, so that a late response cannot replace a newer one.
		const content = el("div", {class: "tidy", tabindex: "-1"}, [...(place.firstChild?.childNodes ?? [])]);
		fill(place, content);
		loadInto(content, async () => {
			const {data, links} = await api(`${path}?${queries.at(-1)}`);
			const next = /\?([^>]*)>; rel="next"/.exec(links)?.[1];
			const turn = (/** @type {string} */ label, /** @type {string[]} */ to) =>
				el("button", {type: "button", click: () => load(to, filtered).focus()}, label);
			const buttons = [queries.length > 1 && turn(t.previous, queries.slice(0, -1)), next && turn(t.next, [...queries, next])];
			return [draw(data, filtered), buttons.some(Boolean) && el("div", {class: "pages"}, buttons)];
		});
		return content;
	};
	const show = (/** @type {Record<string, string>} */ filters) => {
		const used = Object.entries(filters).filter(([, value]) => value !== "");
		load([String(new URLSearchParams([...used, ["per_page", String(ROWS)]]))], used.length > 0);
	};
	show({});
	return {place, show};
}

/** @param {string} label @param {() => void} apply */
function searchForm(label, apply) {
	const input = el("input", {type: "search", maxlength: "128", placeholder: label, "aria-label": label});
	const submit = (/** @type {Event} */ event) => {
		event.preventDefault();
		apply();
	};
	return {form: el("form", {submit}, input), input};
}

/** @param {string | null} text */
const detail = text => text && el("span", {class: "detail"}, el("bdi", null, text));

/** @param {Api.Finding} one @param {((id: string) => any) | null} exceptionButton */
function vulnerabilityRow(one, exceptionButton) {
	const {id, url, component} = one;
	const attributes = {class: "name", title: one.aliases.join(", ") || null};
	return el(
		"tr",
		null,
		el(
			"td",
			{class: "wide"},
			/^https?:\/\//i.test(url ?? "")
				? el("a", {...attributes, href: url, rel: "noopener noreferrer nofollow"}, el("bdi", null, id))
				: el("bdi", attributes, id),
			one.exploited && [" ", badge(texts.exploited, "danger")],
			one.excepted && [" ", badge(texts.excepted)],
			one.summary && el("span", {class: "about", title: one.summary}, el("bdi", null, one.summary)),
			exceptionButton && !one.excepted && el("div", null, exceptionButton(id)),
		),
		el("td", null, severityBadge(one.severity)),
		el(
			"td",
			{class: "wraps"},
			el("bdi", {title: component.path}, component.name),
			detail(component.version),
			one.platforms.length > 0 && detail(one.platforms.join(", ")),
		),
		el("td", {class: "wraps", "data-label": texts.fixedIn}, one.fixed_in ? el("bdi", null, one.fixed_in) : texts.noFix),
	);
}

/** @param {string} path @param {((id: string) => any) | null} exceptionButton */
function vulnerabilities(path, exceptionButton) {
	const {place, show} = pagedList(`${path}/vulnerabilities`, (rows, filtered) =>
		rows.length > 0
			? table([texts.vulnerability, texts.severity, texts.component, texts.fixedIn], rows.map(one => vulnerabilityRow(one, exceptionButton)))
			: filtered && el("p", {class: "quiet"}, texts.noMatch),
	);
	const apply = () => show({q: input.value.trim(), severity: severity.value, fixable: fixable.checked ? "true" : ""});
	/** @type {[string, string][]} */
	const levels = ["critical", "high", "medium", "low"].map(one => [one, texts.atLeast(severityNames[one], one === "critical")]);
	const severity = choice(texts.severity, [["", texts.anySeverity], ...levels], "", apply),
		fixable = el("input", {type: "checkbox", change: apply});
	const {form, input} = searchForm(texts.findVulnerability, apply);
	return [el("div", {class: "filters"}, form, severity, el("label", null, fixable, texts.onlyFixable)), place];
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

/** @param {string} path */
function components(path) {
	const {place, show} = pagedList(`${path}/components`, rows =>
		rows.length > 0 ? table([texts.component, texts.version, t.type], rows.map(componentRow)) : el("p", {class: "quiet"}, texts.noMatch),
	);
	const {form, input} = searchForm(texts.findComponent, () => show({q: input.value.trim()}));
	return [el("div", {class: "filters"}, form), place];
}

/**
 * Both tables, of which one is visible. The components are requested when they are first shown.
 * @param {string} path of the version @param {((id: string) => any) | null} exceptionButton
 */
export function findings(path, exceptionButton) {
	const views = [
		{label: texts.vulnerabilities, draw: () => vulnerabilities(path, exceptionButton)},
		{label: texts.components, draw: () => components(path)},
	].map(({label, draw}, at) => ({
		draw,
		button: el("button", {type: "button", click: () => select(at)}, label),
		panel: el("div", {class: "tidy"}),
	}));
	const select = (/** @type {number} */ chosen) =>
		views.forEach(({draw, button, panel}, at) => {
			button.setAttribute("aria-pressed", String(at === chosen));
			panel.hidden = at !== chosen;
			if (at === chosen && !panel.firstChild) fill(panel, draw());
		});
	select(0);
	return [el("div", {class: "switch"}, views.map(view => view.button)), views.map(view => view.panel)];
}
