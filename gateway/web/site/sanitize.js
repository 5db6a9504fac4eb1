// Builds DOM elements from untrusted HTML, in time linear in its length. The browser never parses the text: this module
// reads the tags, and passes the allowed elements and attributes to el(). Other tags are dropped, and their text remains.
import {el} from "./core.js";
import {sanitize} from "../text/sanitize";

const MAX_DEPTH = 64;
const MAX_ELEMENTS = 50000;
const ELEMENTS = new Set(
	`a abbr b bdo blockquote br caption cite code dd del details dfn div dl dt em figcaption figure h1 h2 h3 h4 h5 h6 hr i
	img input ins kbd li mark ol p pre q rp rt ruby s samp small span strike strong sub summary sup table tbody td tfoot th
	thead tr tt ul var wbr`.split(/\s+/),
);
const VOID = /^(br|hr|img|input|wbr)$/;
/** @type {Record<string, RegExp>} the open elements that a start tag closes */
const CLOSES = {li: /^(li|p)$/, p: /^p$/, dd: /^d[dt]$/, dt: /^d[dt]$/, td: /^t[dh]$/, th: /^t[dh]$/, tr: /^t[dhr]$/};
const COPIED = ["align", "colspan", "dir", "lang", "open", "rowspan", "start", "title"];
const DIRECTED = /^(p|h\d|ul|ol|div|blockquote|td|th|summary)$/;
const TOKEN = /<!--[^]*?(?:-->|$)|<(\/?)([a-z][a-z\d-]*)(?=[\s/>])((?:[^<>"']|"[^<"]*"|'[^<']*')*)>|[^<]+|</gi;
const ATTRIBUTE = /([^\s="'/]+)(?:\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S*)))?/g;
/** @type {Record<string, string>} the gateway decodes all others */
const ENTITIES = {"&amp;": "&", "&lt;": "<", "&gt;": ">", "&quot;": '"'};

/** The prefix keeps a document's anchors apart from the ids of the page. */
export const ANCHOR = "user-content-";

/** @param {string} text */
function decode(text) {
	return text.replace(/&(amp|lt|gt|quot);/g, entity => ENTITIES[entity]);
}

/**
 * The target of a link, or null if it has none or an unsafe one.
 * @param {string | undefined} href @param {string | null} root the URL of the source repository's files
 */
function linkTarget(href, root) {
	if (!href) return null;
	if (href.startsWith("#")) return `#${ANCHOR}${href.slice(1).toLowerCase()}`;
	try {
		const url = new URL(href.replace(/^\/(?!\/)/, ""), root ?? undefined);
		return /^(https?|mailto):$/.test(url.protocol) ? url.href : null;
	} catch {
		return null;
	}
}

/** @param {string} name @param {string} source its attributes @param {string | null} root @param {boolean} inLink */
function createElement(name, source, root, inLink) {
	const given = new Map();
	for (const [, key, ...values] of source.matchAll(ATTRIBUTE)) given.set(key.toLowerCase(), decode(values.join("")));
	if (name === "input")
		return given.get("type") === "checkbox"
			? el("input", {type: "checkbox", disabled: true, checked: given.has("checked"), "aria-label": sanitize.task})
			: "";
	const id = given.get("id") ?? given.get("name");
	const attributes = {
		...Object.fromEntries(COPIED.map(key => [key, given.get(key)])),
		id: id && ANCHOR + id.toLowerCase(),
	};
	if (name === "a" || name === "img") {
		// Images become links, because pages load nothing from other hosts.
		const href = inLink ? null : linkTarget(given.get(name === "a" ? "href" : "src"), root);
		const label = name === "img" && (given.get("alt") || sanitize.image);
		const rel = href && "noopener noreferrer nofollow";
		return el(href ? "a" : "span", {...attributes, href, rel, class: label && "image"}, label);
	}
	return el(name, {...attributes, dir: given.get("dir") ?? (DIRECTED.test(name) && "auto")});
}

/** @param {string} html @param {string | null} root for relative links @returns {HTMLElement | null} null if too large */
export function sanitizeHtml(html, root) {
	const open = [{name: "", node: el("div")}];
	let elements = 0;
	for (const [token, slash, tag, attributes] of html.matchAll(TOKEN)) {
		const name = tag?.toLowerCase();
		if (!name) {
			if (!token.startsWith("<!--")) open[0].node.append(decode(token));
		} else if (slash) open.splice(0, open.findIndex(one => one.name === name) + 1);
		else if (ELEMENTS.has(name) && open.length < MAX_DEPTH) {
			while (CLOSES[name]?.test(open[0].name)) open.shift();
			// The page has its own h1 and h2.
			const shown = name.replace(/^h(\d)$/, (_, level) => `h${Math.min(Number(level) + 2, 6)}`);
			const node = createElement(shown, attributes, root, open.some(one => one.node.href));
			open[0].node.append(node);
			if (!VOID.test(name)) open.unshift({name, node});
		}
		if (token[0] === "<" && !slash && ++elements > MAX_ELEMENTS) return null;
	}
	return open[open.length - 1].node;
}
