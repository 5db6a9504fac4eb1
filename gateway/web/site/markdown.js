// Renders a subset of Markdown as DOM elements: headings, paragraphs, lists, quotes, code, tables, emphasis and links.
// HTML is shown as text and images become links, so a README causes no request to another host. embed.cmake appends
// this file to package.js.

// Each has a limit, and so has what is searched: a README may be written to keep a browser busy. Expressions for whole
// lines must take one step a letter.
const LONGEST = 5000;
const MOST_COLUMNS = 1000;
const INLINE = new RegExp(
	[
		/(`{1,3})(.{1,400}?)\1(?!`)/, // 1, 2: code
		/!?\[((?:[^[\]]|\[[^[\]]{0,300}\]){0,500})\]\(\s{0,9}<?([^\s)>]{0,1000})>?(?:\s{1,9}["'][^)]{0,200})?\)/, // 3, 4: a link or a picture
		/<(https?:\/\/[^\s<>]{1,1000})>/, // 5
		"(\\*\\*|__)(?=\\S)(.{1,400}?)(?<=\\S)\\6", // 6, 7: strong
		"(?<!\\w)([*_])(?=\\S)(.{1,400}?)(?<=\\S)\\8(?!\\w)", // 8, 9: emphasis
		/\\([!-/:-@[-`{-~])/, // 10: that character itself
	]
		.map(part => (typeof part === "string" ? part : part.source))
		.join("|"),
	"s",
);

/** Only these lead anywhere: neither javascript: nor data:, nor files that are not here. @param {string} url */
function isLink(url) {
	return /^(https?:\/\/|mailto:)/i.test(url);
}

/** @param {string} url @param {any[]} label */
function link(url, label) {
	return isLink(url)
		? el("a", {href: url, rel: "noopener noreferrer nofollow"}, label.length > 0 ? label : url)
		: label;
}

/** @param {string} text @param {number} [depth] @returns {any[]} */
function inline(text, depth = 0) {
	const made = [];
	for (
		let found;
		depth < 8 && text.length < LONGEST && (found = INLINE.exec(text)) !== null;
		text = text.slice(found.index + found[0].length)
	) {
		const [, , code, label, url, plain, , strong, , soft, letter] = found;
		made.push(text.slice(0, found.index));
		if (code !== undefined) made.push(el("code", null, code.trim()));
		else if (url !== undefined || plain !== undefined)
			made.push(link(plain ?? url, plain !== undefined ? [plain] : inline(label, depth + 1)));
		else if (letter !== undefined) made.push(letter);
		else made.push(el(strong !== undefined ? "strong" : "em", null, inline(strong ?? soft, depth + 1)));
	}
	return [...made, text].flat(9).filter(part => part !== "");
}

const ITEM = /^(\s*)([-*+]|\d{1,9}[.)])\s+(.*)$/s;
const FENCE = /^\s{0,3}(```+|~~~+)/;

// `lines` is a stack with the next line at its end: removing the first element of a long array takes linear time.

/** The next line, or one after it; "" after the last. @param {string[]} lines */
function peek(lines, ahead = 0) {
	return lines[lines.length - 1 - ahead] ?? "";
}

/** Lines up to the first for which `ends` holds are taken away. @param {string[]} lines @param {(line: string) => boolean} ends */
function take(lines, ends) {
	const taken = [];
	while (lines.length > 0 && !ends(peek(lines))) taken.push(/** @type {string} */ (lines.pop()));
	return taken;
}

/** @param {string} line */
function cells(line) {
	return line
		.trim()
		.replace(/^\||\|$/g, "")
		.split(/(?<!\\)\|/, MOST_COLUMNS)
		.map(cell => cell.trim());
}

/** @param {string[]} lines @param {number} depth @returns {HTMLElement} */
function itemList(lines, depth) {
	const first = /** @type {RegExpExecArray} */ (ITEM.exec(peek(lines))),
		items = [];
	while (lines.length > 0) {
		const found = ITEM.exec(peek(lines));
		if (found === null || found[1].length !== first[1].length) break;
		lines.pop();
		const more = take(
			lines,
			line => line.trim() === "" || (ITEM.exec(line)?.[1].length ?? Infinity) <= first[1].length,
		);
		items.push(el("li", null, blocks([found[3], ...more], depth + 1)));
		if (peek(lines).trim() === "" && ITEM.test(peek(lines, 1))) lines.pop();
	}
	return el(/\d/.test(first[2]) ? "ol" : "ul", null, items);
}

/** @param {string[]} lines */
function tableOf(lines) {
	const head = cells(/** @type {string} */ (lines.pop()));
	lines.pop();
	return el(
		"div",
		{class: "scrolls", tabindex: "0"},
		el(
			"table",
			null,
			el(
				"thead",
				null,
				el(
					"tr",
					null,
					head.map(cell => el("th", null, inline(cell))),
				),
			),
			el(
				"tbody",
				null,
				take(lines, line => !line.includes("|")).map(line =>
					el(
						"tr",
						null,
						cells(line).map(cell => el("td", null, inline(cell))),
					),
				),
			),
		),
	);
}

/**
 * The block that begins at the first line, which is taken away.
 * @param {string[]} lines @param {number} depth @returns {HTMLElement}
 */
function block(lines, depth) {
	const line = peek(lines),
		heading = /^\s{0,3}(#{1,6})\s+(.*)$/s.exec(line),
		fence = FENCE.exec(line);
	if (fence !== null) {
		lines.pop();
		const code = take(lines, other => other.trim().startsWith(fence[1]));
		lines.pop();
		return el("pre", {tabindex: "0"}, el("code", null, code.join("\n")));
	}
	if (heading !== null) {
		lines.pop();
		const text = heading[2].trimEnd().replace(/(?<=\s)#+$/, "");
		return el(`h${Math.min(heading[1].length + 2, 6)}`, null, inline(text));
	}
	if (/^\s{0,3}([-*_])(\s*\1){2,}\s*$/.test(line)) {
		lines.pop();
		return el("hr");
	}
	if (/^\s{0,3}>/.test(line))
		return el(
			"blockquote",
			null,
			blocks(
				take(lines, other => !/^\s{0,3}>/.test(other)).map(other => other.replace(/^\s{0,3}> ?/, "")),
				depth + 1,
			),
		);
	if (ITEM.test(line)) return itemList(lines, depth);
	if (line.includes("|") && /^[\s|:-]+$/.test(peek(lines, 1)) && peek(lines, 1).includes("-")) return tableOf(lines);
	if (/^(\t| {4})/.test(line))
		return el(
			"pre",
			{tabindex: "0"},
			el(
				"code",
				null,
				take(lines, other => !/^(\t| {4})/.test(other))
					.map(other => other.replace(/^(\t| {4})/, ""))
					.join("\n"),
			),
		);
	const first = /** @type {string} */ (lines.pop());
	const text = [
		first,
		...take(
			lines,
			other =>
				other.trim() === "" || FENCE.test(other) || ITEM.test(other) || /^\s{0,3}(#{1,6}\s|>)/.test(other),
		),
	].join("\n");
	return depth > 0 && lines.length === 0 ? el("span", null, inline(text)) : el("p", null, inline(text));
}

/** @param {string[]} text lines in reading order @param {number} depth @returns {HTMLElement[]} */
function blocks(text, depth) {
	const lines = text.reverse(),
		made = [];
	while (lines.length > 0 && depth < 12) peek(lines).trim() === "" ? lines.pop() : made.push(block(lines, depth));
	return made;
}

/** @param {string} text */
function markdown(text) {
	return blocks(
		text
			.slice(0, 200000)
			.replace(/<!--.*?(-->|$)/gs, "")
			.split(/\r?\n/),
		0,
	);
}
