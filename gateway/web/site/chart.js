// Charts of daily values, each with a table for readers who cannot use the picture, and tiles for single figures.
import {count, el, table} from "./core.js";
import {texts} from "../text/chart";

/** @typedef {{day: string, value: number}} Point a UTC date, as YYYY-MM-DD, and its value */

const HEIGHT = 100;

/** @param {string} name @param {Record<string, string | number>} attributes @param {...(Element | string)} children */
function shape(name, attributes, ...children) {
	const made = document.createElementNS("http://www.w3.org/2000/svg", name);
	for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, String(value));
	made.append(...children);
	return made;
}

/** @param {string} day */
const dayName = day =>
	new Date(day).toLocaleDateString(document.documentElement.lang, {month: "short", day: "numeric", timeZone: "UTC"});

/**
 * The picture alone, which fills the box that the style sheet gives it.
 * @param {Point[]} points @param {(value: number) => string} [format] @param {boolean} [area] a line instead of bars
 */
export function plot(points, format = count, area = false) {
	const most = Math.max(1, ...points.map(point => point.value)),
		width = 4 * points.length,
		heightOf = (/** @type {number} */ value) => Math.max(value === 0 ? 1 : 3, ((HEIGHT - 1) * value) / most);
	const line = points.map(({value}, at) => `${4 * at + 2},${HEIGHT - heightOf(value)}`).join(" ");
	const bars = points.map(({day, value}, at) => {
		const height = area ? HEIGHT : heightOf(value),
			style = area ? "target" : value === 0 ? "none" : "some";
		return shape(
			"rect",
			{x: 4 * at + 0.5, y: HEIGHT - height, width: 3, height, class: style},
			shape("title", {}, `${dayName(day)}: ${format(value)}`),
		);
	});
	const outline = area
		? [shape("polygon", {points: `2,${HEIGHT} ${line} ${width - 2},${HEIGHT}`}), shape("polyline", {points: line})]
		: [];
	return shape(
		"svg",
		{viewBox: `0 0 ${width} ${HEIGHT}`, preserveAspectRatio: "none", class: "chart", "aria-hidden": "true"},
		...outline,
		...bars,
	);
}

/** The values as a table. @param {string} label @param {Point[]} points @param {(value: number) => string} [format] */
export function pointTable(label, points, format = count) {
	const rows = points.map(({day, value}) =>
		el("tr", null, el("th", {scope: "row"}, dayName(day)), el("td", {class: "number"}, format(value))),
	);
	return table([texts.day, [label, "number"]], rows, {"aria-label": label});
}

/**
 * A figure that links to the list behind it. Place several in an element of class "tiles".
 * @param {string} label @param {import("./core.js").Child} value @param {string | null} [href]
 * @param {...import("./core.js").Child} more shown below the figure
 */
export function tile(label, value, href, ...more) {
	return el(
		"div",
		{class: "tile"},
		el(href ? "a" : "div", {class: "headline", href}, el("span", null, label), el("strong", null, value)),
		more,
	);
}

/**
 * A tile with a chart. Bars show amounts per day, headed by their sum; an area shows a level, headed by its last value.
 * @param {string} label @param {Point[]} points oldest first, without gaps
 * @param {{href?: string | null, format?: (value: number) => string, area?: boolean, note?: string}} [options]
 */
export function chartTile(label, points, {href, format = count, area = false, note} = {}) {
	const values = points.map(point => point.value),
		headline = area ? (values.at(-1) ?? 0) : values.reduce((sum, value) => sum + value, 0);
	return tile(
		label,
		format(headline),
		href,
		points.length > 0 && [
			plot(points, format, area),
			el(
				"div",
				{class: "axis"},
				el("span", null, dayName(points[0].day)),
				el("span", null, texts.peak(format(Math.max(...values)))),
				el("span", null, dayName(points[points.length - 1].day)),
			),
			el("details", null, el("summary", null, texts.showTable), pointTable(label, points.toReversed(), format)),
		],
		note && el("p", {class: "quiet"}, note),
	);
}
