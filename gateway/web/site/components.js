// Visual components that pages share: cards, chips, badges, avatars, bars and notices.
// Pages import them from core.js.
import {el, icon, size} from "./core";
import {guideLink} from "./frame";
import {t} from "../text/core";

/** @import {Child, Icon} from "./core" */

/** @typedef {"" | "good" | "warning" | "danger"} Tone */

/** A bordered section. @param {Child} title @param {Child} content @param {Child} [actions] shown beside the title */
export function card(title, content, actions) {
	return el(
		"section",
		{class: "box"},
		title && el("div", {class: "box-head"}, el("h2", null, title), actions),
		el("div", {class: "box-body"}, content),
	);
}

/** A tag, optionally as a link. @param {Child} text @param {string | null} [href] @param {string} [more] classes */
export function chip(text, href, more = "") {
	return el(href ? "a" : "span", {class: `chip ${more}`, href}, text);
}

/** A short status. @param {string} text @param {Tone} [tone] @param {Icon} [symbol] @param {string} [title] */
export function badge(text, tone = "", symbol = undefined, title = undefined) {
	return el("span", {class: `badge ${tone}`, title}, symbol && icon(symbol), text);
}

/** The initial of an account, on a color that depends on its name. @param {string} login @param {boolean} [square] */
export function avatar(login, square = false) {
	const hue = [...login].reduce((sum, letter) => sum * 7 + letter.charCodeAt(0), 0) % 6;
	return el("span", {class: `avatar hue${hue}${square ? " square" : ""}`, "data-letter": login[0], "aria-hidden": "true"});
}

/** @type {Record<string, Icon>} */
const KIND_ICONS = {index: "layers", chart: "helm", artifact: "file", sbom: "list", attestation: "list", signature: "shield"};

/** The icon for a kind of package or version. @param {string | null} [kind] a key of t.kinds */
export function kindIcon(kind) {
	return el("span", {class: "kind", title: t.kinds[kind ?? ""]}, icon(KIND_ICONS[kind ?? ""] ?? "box"));
}

/** A message within the page. @param {Tone} tone @param {...Child} content */
export function notice(tone, ...content) {
	const symbol = /** @type {const} */ ({"": "info", good: "done", warning: "warning", danger: "warning"})[tone];
	return el("div", {class: `note ${tone}`, role: "status"}, icon(symbol), el("div", null, content));
}

/** @param {string} label @param {number | null} value null if unknown @param {number} [max] @param {Tone} [tone] */
export function progressBar(label, value, max = 1, tone = "") {
	return el("progress", {class: tone, "aria-label": label, value, max});
}

/**
 * Usage against a limit, as text and as a bar. Without a limit, it shows only the usage.
 * @param {number} used @param {number | null} limit
 * @param {{warn?: number | null, format?: (value: number) => string, label?: string}} [options]
 */
export function quotaBar(used, limit, {warn, format = size, label = t.quota} = {}) {
	if (limit === null) return el("div", {class: "quota"}, el("span", null, format(used)));
	const tone = used >= limit ? "danger" : used >= (warn ?? limit * 0.9) ? "warning" : "";
	return el(
		"div",
		{class: "quota"},
		el("span", null, t.usedOf(format(used), format(limit))),
		tone !== "" && badge(tone === "danger" ? t.overQuota : t.nearQuota, tone, "warning"),
		progressBar(label, limit === 0 ? 1 : Math.min(used / limit, 1), 1, tone),
	);
}

/** A setting with its explanation and its control. @param {string} title @param {Child} why @param {Child} control */
export function settingRow(title, why, control) {
	return el("div", {class: "setting"}, el("div", null, el("h3", null, title), el("div", {class: "quiet"}, why)), control);
}

/** The card for destructive settings, placed last on a page. @param {...Child} rows from settingRow() */
export function dangerZone(...rows) {
	const zone = card(t.dangerZone, rows);
	zone.classList.add("danger-zone");
	return zone;
}

/**
 * A row of tabs. @param {string} label @param {string} now
 * @param {([string, string, string, (Icon)?] | false)[]} list key, address, text and icon of each tab
 */
export function tabs(label, now, list) {
	const links = list.map(
		tab => tab && el("a", {href: tab[1], "aria-current": tab[0] === now && "page"}, tab[3] && icon(tab[3]), tab[2]),
	);
	return el("div", {class: "bar"}, el("nav", {class: "tabs", "aria-label": label}, links));
}

/**
 * A menu beside everything that follows it on the page. On a narrow screen, it is closed and shows the current entry.
 * @param {string} label @param {string} now the address of the current entry
 * @param {[string, [string, string][]][]} groups each group's heading, and the address and text of its entries
 */
export function sideMenu(label, now, groups) {
	const link = (/** @type {[string, string]} */ [href, text]) => el("a", {href, "aria-current": href === now && "page"}, text);
	const narrow = matchMedia("(max-width: 1000px)"),
		current = groups.flatMap(([, entries]) => entries).find(([href]) => href === now);
	const menu = el(
		"details",
		{class: "side", open: !narrow.matches},
		el("summary", null, current?.[1] ?? label, icon("down")),
		el(
			"nav",
			{"aria-label": label},
			groups.map(([heading, entries]) => entries.length > 0 && [el("strong", null, heading), entries.map(link)]),
		),
	);
	narrow.onchange = () => menu.toggleAttribute("open", !narrow.matches);
	return menu;
}

/** The band at the top of a group of pages. @param {Child} title with the h1 @param {Child} [navigation] from tabs() */
export function masthead(title, navigation) {
	return el("div", {class: "masthead"}, el("div", {class: "title"}, title, guideLink()), navigation);
}

/** An account's avatar beside its name. @param {string} login @param {...Child} content */
export function withAvatar(login, ...content) {
	return el("div", {class: "entry"}, avatar(login), el("div", null, content));
}

/**
 * Previous and Next for a list with cursors. The API pages only forward, so the tab remembers which page led to which.
 * Previous leads to the first page if the address was opened directly.
 * @param {string | null} first the first page's address, or null on that page @param {string | null} next
 */
export function pager(first, next) {
	if (first === null && next === null) return null;
	const key = (/** @type {string} */ address) => `packhouse-before ${new URL(address, location.href).href}`;
	if (next !== null) sessionStorage.setItem(key(next), location.href);
	return el(
		"nav",
		{class: "pages", "aria-label": t.pages},
		first !== null && el("a", {rel: "prev", href: sessionStorage.getItem(key(location.href)) ?? first}, t.previous),
		next !== null && el("a", {rel: "next", href: next}, t.next),
	);
}
