// Shows Markdown as GitHub does. The gateway converts it to HTML, and sanitize.js builds the elements.
import {api, copyButton, el, fill, icon, loadInto, notice} from "./core.js";
import {ANCHOR, sanitizeHtml} from "./sanitize";
import {markdown} from "../text/markdown";

/** The URL below which a forge shows the files of a repository's default branch. @param {string | null} [source] */
function filesRoot(source) {
	if (!source || !/^https?:\/\//i.test(source)) return null;
	const repository = source.replace(/\/$/, "").replace(/\.git$/, "");
	return /\/(tree|blob|src\/branch)\//.test(repository) ? `${repository}/` : `${repository}/blob/HEAD/`;
}

/** Gives each heading GitHub's anchor and a link to it. @param {HTMLElement} body */
function addAnchors(body) {
	const seen = new Map();
	for (const heading of body.querySelectorAll(":is(h3, h4, h5, h6):not(:is(h3, h4, h5, h6) *)")) {
		const text = (heading.textContent ?? "").trim();
		const slug = text
			.toLowerCase()
			.replace(/[^\p{L}\p{M}\p{N}_ -]/gu, "")
			.replaceAll(" ", "-");
		const earlier = seen.get(slug) ?? 0;
		seen.set(slug, earlier + 1);
		heading.id ||= ANCHOR + (earlier > 0 ? `${slug}-${earlier}` : slug);
		heading.append(el("a", {class: "anchor", href: `#${heading.id}`, "aria-label": markdown.linkTo(text)}, icon("link")));
	}
}

/** @type {Record<string, Parameters<typeof notice>[0]>} */
const ALERT_TONES = {note: "", tip: "good", important: "", warning: "warning", caution: "danger"};

/** Turns each top-level quote whose first line is a marker such as [!NOTE] into an alert. @param {HTMLElement} body */
function showAlerts(body) {
	for (const first of body.querySelectorAll(":scope > blockquote > p:first-child")) {
		const marker = first.firstChild,
			match = /^\[!(note|tip|important|warning|caution)\](?=\n|$)/i.exec(first.textContent ?? "");
		if (!match || !(marker instanceof Text) || !marker.data.startsWith(match[0])) continue;
		const quote = /** @type {HTMLElement} */ (first.parentElement),
			kind = match[1].toLowerCase();
		marker.deleteData(0, match[0].length);
		if (marker.data === "" && marker.nextSibling?.nodeName === "BR") marker.nextSibling.remove();
		if (first.textContent === "") first.remove();
		const box = notice(ALERT_TONES[kind], el("strong", null, markdown.alerts[kind]), [...quote.childNodes]);
		box.setAttribute("role", "note");
		quote.replaceWith(box);
	}
}

/** Adds copy buttons to code, and lets code and tables scroll. @param {HTMLElement} body */
function wrapBlocks(body) {
	for (const block of body.querySelectorAll("pre:not(pre *), table")) {
		const code = block.tagName === "PRE";
		const wrapper = el("div", code ? {class: "snippet"} : {class: "scrolls", tabindex: "0"});
		block.replaceWith(wrapper);
		fill(wrapper, block, code && copyButton((block.textContent ?? "").replace(/\n$/, ""), markdown.copy));
		if (code) block.setAttribute("tabindex", "0");
	}
}

/** @param {string} text @param {string | null} [source] */
async function render(text, source) {
	const response = await api("markdown/html", {method: "POST", body: {text}}).catch(error => {
		if (error.status !== 413 && error.status !== 422) throw error;
	});
	const body = response && sanitizeHtml(response.data.unsanitized_html, filesRoot(source));
	if (!body) return [notice("warning", markdown.tooComplex), el("pre", {tabindex: "0"}, text)];
	showAlerts(body);
	addAnchors(body);
	wrapBlocks(body);
	return body;
}

/**
 * An element that fills itself with the rendered text.
 * @param {string} text @param {string | null} [source] the URL of the source repository, for relative links
 */
export function markdownView(text, source) {
	const view = el("div", {class: "prose"});
	loadInto(view, () => render(text, source)).then(() => {
		const anchor = location.hash.slice(1).replace(ANCHOR, "");
		const target = [...view.querySelectorAll("[id]")].find(one => encodeURI(one.id) === ANCHOR + anchor);
		target?.scrollIntoView();
	});
	return view;
}
