// The chart of daily pulls of a package or a version.
import {count, el, t} from "./core.js";
import {plot, pointTable} from "./chart";

/**
 * The recent pulls, in total and by day, and the all-time total.
 * @param {Api.Downloads} downloads
 */
export function pulls({days, download_count, pull_count}) {
	const points = days.map(one => ({day: one.day, value: one.pull_count ?? one.download_count})),
		month = points.reduce((sum, point) => sum + point.value, 0);
	return [
		el("div", {class: "figure"}, el("strong", null, count(month)), plot(points)),
		month > 0 && el("div", {class: "away"}, pointTable(t.pullsInMonth, points.filter(point => point.value > 0))),
		el("span", {class: "quiet"}, t.pullsSoFar(count(pull_count ?? download_count))),
	];
}
