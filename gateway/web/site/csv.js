// Exports rows as a CSV file (RFC 4180) that a spreadsheet opens as plain text, or as JSON.
import {el, filterIsPending, icon, showToast, whileBusy} from "./core.js";
import {texts} from "../text/csv";

const MOST_ROWS = 1000000; // about as many as a spreadsheet opens
const MOST_PAGES = 20000;
const MOST_RETRIES = 7; // of one page; the pauses double from a second, and add up to two minutes

/** @typedef {Record<string, (item: any) => unknown>} Columns the value of each column, by its heading */
/**
 * The first and the last cursor are null. `gap` explains what the API has omitted.
 * @typedef {(cursor: any) => Promise<{items: any[], next: any, gap?: string | false}>} PageReader
 */

/**
 * Columns that are named after members.
 * @param {string[]} names @param {(item: any) => any} [part] @returns {Columns}
 */
export const columnsOf = (names, part = item => item) =>
	Object.fromEntries(names.map(name => [name, item => part(item)?.[name]]));

/**
 * A spreadsheet runs a cell that begins with = + - or @ as a formula, even in quotes, so such a cell gets an apostrophe.
 * In many locales it splits lines at semicolons or tabs, so the text after those is guarded too.
 * @param {unknown} value
 */
function cell(value) {
	const text = Array.isArray(value) ? value.join(" ") : String(value ?? "");
	return `"${text.replace(/(^|[;\t\r\n])(?=[\s"]*[=+\-@＝＋－＠])/g, "$1'").replaceAll('"', '""')}"`;
}

/** @param {unknown[]} values */
const line = values => `${values.map(cell).join(",")}\r\n`;

/**
 * Repeats a request after a rate limit or an outage, either of which a long export is likely to meet.
 * @param {PageReader} read @param {any} cursor
 */
async function readWithRetries(read, cursor) {
	for (let retries = 0; ; retries++) {
		try {
			return await read(cursor);
		} catch (error) {
			if (retries === MOST_RETRIES || ![429, 503].includes(/** @type {any} */ (error).status)) throw error;
		}
		await new Promise(resolve => setTimeout(resolve, 1000 * 2 ** retries));
	}
}

/**
 * A button that reads all pages and saves them. Without columns, it saves JSON.
 * @param {string} name @param {Columns | null} columns @param {PageReader} read
 */
export function exportButton(name, columns, read) {
	const progress = el("span", {class: "quiet", hidden: true});
	const format = (/** @type {any} */ item, /** @type {number} */ index) =>
		columns ? line(Object.values(columns).map(value => value(item))) : (index ? "," : "") + JSON.stringify(item);
	const save = async () => {
		if (filterIsPending()) return;
		// The byte order mark tells Excel that the file is UTF-8. Browsers can move blobs from memory to disk.
		const parts = [new Blob([columns ? `\ufeff${line(Object.keys(columns))}` : "["])];
		let cursor = null,
			rows = 0,
			gap = "";
		for (let pages = 0; pages < MOST_PAGES && rows < MOST_ROWS; pages++) {
			Object.assign(progress, {textContent: texts.rows(rows), hidden: rows === 0});
			const page = await readWithRetries(read, cursor).finally(() => (progress.hidden = true));
			parts.push(new Blob(page.items.map(item => format(item, rows++))));
			gap = page.gap || gap;
			cursor = page.next;
			if (cursor === null) break;
		}
		if (cursor !== null) gap = texts.incomplete(rows);
		const href = URL.createObjectURL(columns ? new Blob(parts, {type: "text/csv"}) : new Blob([...parts, "]"]));
		el("a", {href, download: `${name}${gap && "-incomplete"}.${columns ? "csv" : "json"}`}).click();
		setTimeout(() => URL.revokeObjectURL(href), 60000);
		if (gap) showToast(gap);
	};
	const failed = (/** @type {Error} */ error) => showToast(texts.failed(error.message));
	const button = el("button", {type: "button", click: () => whileBusy(button, save).catch(failed)},
		icon("download"), columns ? texts.export : texts.exportJson, progress);
	return button;
}
