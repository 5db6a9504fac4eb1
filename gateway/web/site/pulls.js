// The chart of daily pulls of a package or a version.
import {count, el, t} from "./core.js";

/** @typedef {{day: string, download_count: number}} Day */

/** A bar for each day. @param {Day[]} days */
function chart(days) {
	const most = Math.max(1, ...days.map(day => day.download_count));
	const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
	svg.setAttribute("viewBox", `0 0 ${4 * days.length} 28`);
	svg.setAttribute("class", "chart");
	svg.setAttribute("aria-hidden", "true");
	for (const [at, {day, download_count: number}] of days.entries()) {
		const bar = document.createElementNS("http://www.w3.org/2000/svg", "rect");
		const height = number === 0 ? 1 : Math.max(2, (28 * number) / most);
		for (const [key, value] of Object.entries({x: 4 * at, y: 28 - height, width: 3, height}))
			bar.setAttribute(key, String(value));
		bar.setAttribute("class", number === 0 ? "none" : "some");
		const title = document.createElementNS("http://www.w3.org/2000/svg", "title");
		title.textContent = `${day}: ${count(number)}`;
		bar.append(title);
		svg.append(bar);
	}
	return svg;
}

/** The same data as a table, for screen readers. @param {Day[]} days */
function table(days) {
	return el(
		"div",
		{class: "away"},
		el(
			"table",
			null,
			el("caption", null, t.pullsInMonth),
			el(
				"tbody",
				null,
				days.map(day =>
					el("tr", null, el("th", {scope: "row"}, day.day), el("td", null, count(day.download_count))),
				),
			),
		),
	);
}

/**
 * The recent pulls, in total and by day, and the all-time total.
 * @param {{days: Day[], download_count: number}} downloads
 */
export function pulls({days, download_count}) {
	const month = days.reduce((sum, day) => sum + day.download_count, 0);
	return [
		el("div", {class: "figure"}, el("strong", null, count(month)), chart(days)),
		month > 0 && table(days.filter(day => day.download_count > 0)),
		el("span", {class: "quiet"}, t.pullsSoFar(count(download_count))),
	];
}
