// /docs/PAGE.md: the manual, with navigation and search. gateway/manual/README.md describes the files that it loads.
import {
	ApiError, copyButton, el, followHash, icon, manualLink, sideMenu, staticPage, t, withManualLinks,
} from "./core.js";
import {manual} from "../text/manual";

const MAX_RESULTS = 30;
const name = location.pathname.slice("/docs/".length);

/** @param {string} file */
async function load(file) {
	const response = await fetch(`/docs/${file}.json`).catch(() => null);
	if (!response?.ok) throw new ApiError(t.offline, 0);
	return response.json();
}

/** @param {any} node a text, or [tag, attributes, ...children] @returns {any} */
function build(node) {
	if (typeof node === "string") return name === "problems.md" && node.includes(".md") ? withManualLinks(node) : node;
	const [tag, attributes, ...children] = node;
	const content = children.map(build);
	if (tag === "pre") {
		const code = content[0].trimEnd();
		return el("div", {class: "snippet"}, el("pre", {tabindex: "0"}, code), copyButton(code, t.copyCommand));
	}
	if (tag === "table") return el("div", {class: "scrolls", tabindex: "0"}, el(tag, null, content));
	if (attributes.href?.startsWith("../")) {
		const path = new URL(attributes.href, `file:///deploy/docs/${name}`).pathname.slice(1);
		if (!path.startsWith("deploy/docs/")) return [content, " (", el("code", null, path), " in the source code)"];
	}
	if (/^h[2-6]$/.test(tag))
		content.push(el("a", {class: "anchor", href: `#${attributes.id}`, "aria-label": manual.link}, icon("link")));
	return el(tag, attributes, content);
}

/** Lists the links under each heading of the table of contents. @param {HTMLElement} contents */
function navigation(contents) {
	/** @type {[string, [string, string][]][]} */
	const groups = [[t.manual, [["/docs/README.md", manual.contents]]]];
	for (const one of contents.querySelectorAll("h2, li a")) {
		const text = manual.titles.get(one.getAttribute("href") ?? one.id) ??
			(one.textContent ?? "").replace(/^./, letter => letter.toUpperCase());
		if (one.tagName === "H2") groups.push([text, []]);
		else groups[groups.length - 1][1].push([`/docs/${one.getAttribute("href")}`, text]);
	}
	return sideMenu(t.manual, `/docs/${name.replace(/\/.*/, "/README.md")}`, groups);
}

/**
 * Counts the matches of a word. An English word must start a word of the text, so that "SSO" does not find "processor".
 * The scheme of a URL does not count. Other words match anywhere, because Chinese has no spaces.
 * @param {string} text @param {string} word
 */
const count = (text, word) => text.split(/^[a-z]+$/.test(word) ? new RegExp(`(?<![a-z])${word}(?!://)`) : word).length - 1;

/**
 * Shows the sections that contain every word.
 * @param {string} query
 */
async function search(query) {
	const phrase = query.toLowerCase().replaceAll("’", "'");
	// Without its ending, "restore" also finds "restoring".
	const words = phrase.split(/\s+/).map(word => word.replace(/^([a-z]{4,}?)(e[ds]?|ing|(?<!http|ldap)s)$/, "$1"));
	const pages = new Map();
	const found = [];
	for (const [href, original, ...parts] of await load("search")) {
		const file = href.split("#")[0];
		const translated = !pages.has(file) && manual.titles.get(file);
		const title = translated && !original.includes(translated) ? `${translated} · ${original}` : original;
		if (!pages.has(file)) pages.set(file, title);
		const text = parts.join(" ");
		const [heading, page, body] = [title, pages.get(file), text].map(one => one.toLowerCase());
		const scores = words.map(
			word => 8 * Math.sign(count(heading, word)) + 2 * Math.sign(count(page, word)) + Math.log2(count(body, word) + 1),
		);
		if (scores.includes(0)) continue;
		const score = scores.reduce((sum, one) => sum + one) + (heading === phrase ? 20 : 4 * body.includes(phrase));
		const start = Math.max(0, body.indexOf(body.includes(phrase) ? phrase : words[0]) - 60);
		const excerpt = [start > 0 && "…", text.slice(start, start + 200), text.length > start + 200 && "…"];
		found.push({href, title, page: pages.get(file), excerpt, score: file.startsWith("api/") ? score / 2 : score});
	}
	const best = found.sort((a, b) => b.score - a.score).slice(0, MAX_RESULTS);
	return [
		el("h1", null, manual.results(query)),
		el("p", {role: "status"}, manual.found(best.length, found.length)),
		best.map(({href, title, page, excerpt}) => [
			el("h2", {class: "result"}, manualLink(href, page === title ? title : `${page} › ${title}`)),
			el("p", {class: "quiet"}, excerpt),
		]),
	];
}

async function article() {
	const body = build(await load(name));
	const title = body.querySelector("h1");
	const headings = [...body.querySelectorAll("h2")];
	body.lang = /-(zh)\.md$/.exec(name)?.[1] ?? "en";
	document.title = `${title.textContent} · Packhouse`;
	// The pages of the API reference list their own sections.
	if (headings.length > 3 && !/^api|README/.test(name)) {
		const links = headings.map(one => el("a", {href: `#${one.id}`}, one.textContent));
		title.after(el("nav", {"aria-label": manual.onThisPage}, links));
	}
	const foreign = body.lang !== document.documentElement.lang;
	return [foreign && el("p", null, manual.otherLanguage, manualLink(manual.startPage, manual.start)), body];
}

staticPage(t.manual, async () => {
	const query = new URLSearchParams(location.search).get("q")?.trim().slice(0, 200);
	const [contents, content] = await Promise.all([load("README.md"), query ? search(query) : article()]);
	const label = {"aria-label": manual.search};
	const input = el("input", {type: "search", name: "q", value: query, placeholder: manual.search, ...label});
	const form = el("form", {role: "search", action: "/docs/README.md", ...label}, input);
	return [navigation(build(contents)), el("div", {class: "prose manual"}, form, content)];
}).then(() => {
	const menu = document.querySelector(".side");
	menu?.scrollBy(0, (menu.querySelector("[aria-current]")?.getBoundingClientRect().top ?? 0) - innerHeight / 2);
	followHash();
});
