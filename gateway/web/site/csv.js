// Exports rows as a CSV file (RFC 4180) that a spreadsheet opens as plain text, or as JSON.
import {el, icon, showToast, whileBusy} from "./core.js";

const MOST_ROWS = 10000;
const MOST_PAGES = 500;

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

/** @param {any[]} items @param {Columns} columns */
function csvFile(items, columns) {
	const rows = [Object.keys(columns), ...items.map(item => Object.values(columns).map(value => value(item)))];
	// The byte order mark tells Excel that the file is UTF-8.
	return new Blob(["\ufeff", ...rows.map(row => `${row.map(cell).join(",")}\r\n`)], {type: "text/csv"});
}

/**
 * A button that reads all pages and saves them. Without columns, it saves JSON.
 * @param {string} name @param {Columns | null} columns @param {PageReader} read
 */
export function exportButton(name, columns, read) {
	const save = async () => {
		const items = [];
		let cursor = null,
			gap = "";
		for (let pages = 0; pages < MOST_PAGES && items.length < MOST_ROWS; pages++) {
			const page = await read(cursor);
			items.push(...page.items);
			gap = page.gap || gap;
			cursor = page.next;
			if (cursor === null) break;
		}
		if (cursor !== null) gap = texts.incomplete(items.length);
		const href = URL.createObjectURL(columns ? csvFile(items, columns) : new Blob([JSON.stringify(items)]));
		el("a", {href, download: `${name}${gap && "-incomplete"}.${columns ? "csv" : "json"}`}).click();
		setTimeout(() => URL.revokeObjectURL(href), 60000);
		if (gap) showToast(gap);
	};
	const button = el("button", {type: "button", click: () => whileBusy(button, save).catch(error => showToast(error.message))},
		icon("download"), columns ? texts.export : texts.exportJson);
	return button;
}
