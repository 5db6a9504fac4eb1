// The Files tab of a version: the files of the layer `files` (counted from 1), or else of the whole image. The fragment
// is the current directory. The page keeps only the listing, and requests the content of a file on demand.
import {ApiError, badge, choice, count, el, fill, icon, keep, loadInto, notice, progressBar, showInfo, size, t, table} from "./core.js";
import {blobUrl, foldText, readLayer, readText} from "./layer";
import {stepText, withParameters} from "./platforms";
import {OPAQUE, WHITEOUT, addEntry, findItem, pathOf, walk} from "./tree";
import {f} from "../text/files";

/** @typedef {import("./tree.js").Item} Item */

const ROWS = 200;
const ITEMS_MAX = 500000;
const LETTERS_MAX = 64000000; // of all paths and link targets

let packagePath = "";
/** @type {Item} */
const root = {name: "", parent: null, layer: 0, children: new Map()};
/** @type {import("./layer.js").Layer[]} */
let layers = [];

const filter = el("input", {type: "search", "aria-label": f.filter, placeholder: f.filterShort, disabled: true});
const warnings = el("div"),
	listing = el("div", {class: "files"});

/** Formats a mode as ls does. @param {number} mode */
function modeText(mode) {
	const letters = [..."rwxrwxrwx"].map((letter, at) => (mode & (0o400 >> at) ? letter : "-"));
	[..."sst"].forEach((letter, at) => {
		if (mode & (0o4000 >> at)) letters[at * 3 + 2] = letters[at * 3 + 2] === "x" ? letter : letter.toUpperCase();
	});
	return letters.join("");
}

/** @param {Item} item */
function showFile(item) {
	const {layer, index, size: bytes} = /** @type {NonNullable<Item["content"]>} */ (item.content);
	const url = blobUrl(packagePath, layers[layer].digest, index),
		body = el("div", null, progressBar(f.reading, null)),
		abort = new AbortController();
	const save = el("a", {class: "button", href: url, download: ""}, icon("download"), f.download(size(bytes)));
	showInfo(item.name, [el("div", null, save), body]);
	body.closest("dialog").addEventListener("close", () => abort.abort());
	loadInto(body, async () => {
		const text = await readText(url, bytes, abort.signal).catch(error => {
			if (!abort.signal.aborted) throw error;
			return null;
		});
		if (text === null) return el("p", {class: "quiet"}, f.noPreview);
		// A replacement character is longer than the invalid bytes that it stands for.
		const replaced = new Blob([text]).size > bytes;
		return [replaced && notice("warning", f.notUtf8), el("pre", {class: "file", tabindex: "0"}, text)];
	});
}

/** A link that opens a directory or a file. @param {Item | undefined} item @param {string} text */
function opener(item, text) {
	const label = el("bdi", null, text);
	if (item?.children)
		return el("a", {href: `#${pathOf(item).split("/").map(encodeURIComponent).join("/") || "/"}`}, label);
	return item?.content ? el("button", {type: "button", click: () => showFile(item)}, label) : label;
}

/** @param {Item} item @param {string} text */
function nameCell(item, text) {
	if (item.name === OPAQUE) return badge(f.opaque, "warning");
	if (item.name.startsWith(WHITEOUT)) {
		const deleted = text.slice(0, -item.name.length) + item.name.slice(WHITEOUT.length);
		return [el("bdi", null, deleted), badge(f.deleted, "danger")];
	}
	const {type, link} = item.entry ?? {};
	const from = type === "symlink" && !link?.startsWith("/") ? `${pathOf(item)}/../` : "";
	const target = link && opener(findItem(root, from + link), link);
	return [
		icon(item.children ? "folder" : link ? "link" : "file"),
		target
			? el("span", null, opener(item, text), " ", el("span", {class: "quiet"}, type === "symlink" ? "→ " : f.hardLink, target))
			: opener(item, text),
	];
}

/** @param {Item} item @param {string} text */
function row(item, text) {
	let bytes = item.content?.size ?? 0;
	walk(item, below => (bytes += below.entry?.type === "file" ? below.entry.size : 0));
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("div", null, nameCell(item, text))),
		el("td", {class: "minor"}, item.entry && el("code", null, modeText(item.entry.mode))),
		el("td", {class: "minor"}, item.entry && `${item.entry.uid}:${item.entry.gid}`),
		el("td", {class: "number"}, (item.children || item.content) && size(bytes)),
		el("td", {class: "number"}, el("a", {href: withParameters({files: String(item.layer + 1)})}, f.layer(item.layer + 1))),
	);
}

/** @returns {Item} */
function currentDirectory() {
	try {
		const item = findItem(root, decodeURIComponent(location.hash.slice(1)));
		return item?.children ? item : root;
	} catch {
		return root; // an invalid escape
	}
}

/** @param {Item} a @param {Item} b */
function directoriesFirst(a, b) {
	return Number(!a.children) - Number(!b.children) || (a.name < b.name ? -1 : 1);
}

/** Shows the current directory, or the matches of the filter below it. @param {number} [first] the first row */
function draw(first = 0) {
	const directory = currentDirectory(),
		words = foldText(filter.value.trim()),
		prefix = pathOf(directory).length + 1;
	/** @type {Item[]} */
	let items = [];
	if (words !== "") walk(directory, item => foldText(item.name).includes(words) && items.push(item));
	else items = [...(directory.children?.values() ?? [])].sort(directoriesFirst);
	const crumbs = [];
	for (let item = directory; item.parent !== null; item = item.parent) crumbs.unshift(" / ", opener(item, item.name));
	const rows = items.slice(first, first + ROWS).map(item => row(item, pathOf(item).slice(prefix)));
	/** @param {string} text @param {number} to */
	const turn = (text, to) =>
		to >= 0 && to < items.length && el("button", {type: "button", click: () => drawAndFocus(to)}, text);
	const range = f.range(count(first + 1), count(first + rows.length), count(items.length));
	fill(
		listing,
		el("nav", {"aria-label": f.directory, tabindex: "-1"}, opener(root, f.root), crumbs),
		items.some(item => item.entry?.encoded_path) && el("p", {class: "quiet"}, f.escapedNames),
		rows.length > 0 &&
			table([t.name, [f.mode, "minor"], [f.owner, "minor"], [t.size, "number"], [f.from, "number"]], rows),
		el(
			"div",
			{class: "pages"},
			el("span", {class: "quiet", role: "status"}, rows.length > 0 ? range : (words !== "" || !warnings.hasChildNodes()) && f.none),
			turn(t.previous, first - ROWS),
			turn(t.next, first + ROWS),
		),
	);
}

/** Draws after the user has activated a control that the new listing replaces. @param {number} first */
function drawAndFocus(first) {
	draw(first);
	listing.querySelector("nav").focus();
}

/**
 * Reads the layers into the tree. A layer that fails leaves a warning. Reading stops if access is denied.
 * @param {number[]} numbers @param {boolean} merge
 */
async function load(numbers, merge) {
	const total = numbers.reduce((sum, at) => sum + layers[at].size, 0),
		abort = new AbortController();
	const bar = progressBar(f.reading, 0, Math.max(total, 1)),
		status = el("p", {class: "quiet"}, f.reading);
	let done = 0,
		items = 0,
		letters = 0;
	listing.setAttribute("aria-busy", "true");
	fill(listing, bar, status, el("button", {type: "button", click: () => abort.abort(f.canceled)}, t.cancel));
	for (const at of numbers) {
		/** @param {import("./layer.js").Line} line */
		const visit = line => {
			if (line.type === "progress") {
				bar.value = done + line.bytes;
				return fill(status, f.progress(size(bar.value), size(total), count(items)));
			}
			items += addEntry(root, line, at, merge);
			letters += line.path.length + (line.link?.length ?? 0);
			if (items > ITEMS_MAX || letters > LETTERS_MAX) abort.abort(f.tooMany);
			abort.signal.throwIfAborted();
		};
		try {
			await readLayer(packagePath, layers[at], visit, abort.signal);
		} catch (error) {
			if (abort.signal.aborted) break;
			if (!(error instanceof ApiError)) throw error;
			warnings.append(notice("warning", f.failed(at + 1, error.message)));
			if ([401, 403, 404].includes(error.status)) break;
		}
		bar.value = done += layers[at].size;
	}
	if (abort.signal.aborted) warnings.append(notice("warning", abort.signal.reason));
	filter.disabled = false;
	filter.addEventListener("input", () => draw());
	draw();
	listing.removeAttribute("aria-busy");
	addEventListener("hashchange", () => {
		if (location.hash === "#main") return;
		filter.value = "";
		drawAndFocus(0);
	});
}

/** @param {string} path of the package @param {Api.VersionContents} contents of an image */
export function filesTab(path, {history, layers: all}) {
	if (packagePath !== "") return el("div", {id: "files"}); // a redraw keeps the listing
	const chosen = Number(new URLSearchParams(location.search).get("files")) - 1,
		merge = !(chosen in all);
	const steps = new Map(history.map(step => [step.layer, stepText(step.created_by)]));
	/** @type {[string, string][]} */
	const choices = all.map((layer, at) => [
		String(at + 1),
		[f.layer(at + 1), size(layer.size), (layer.title ?? steps.get(at))?.slice(0, 60)].filter(Boolean).join(" · "),
	]);
	packagePath = path;
	layers = all;
	load(merge ? [...all.keys()] : [chosen], merge);
	return keep("files", el("div", null,
		el(
			"div",
			{class: "filters file-filters"},
			choice(t.layers, [["all", f.allLayers], ...choices], merge ? "all" : String(chosen + 1), value =>
				location.assign(withParameters({files: value}) + location.hash),
			),
			filter,
		),
		warnings,
		listing,
	));
}
