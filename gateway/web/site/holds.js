// The dialogs that list a package's holds and the clusters that report images. retention.js loads them on demand.
import {ago, api, badge, changeDialog, count, el, showInfo, table} from "./core.js";
import {texts} from "../text/holds";

const RESTORED = "restored"; // the name under which the registry holds a restored version

/** It takes the initial focus, so that Enter does not press the first row's button. @param {string} text */
const introduction = text => el("p", {class: "quiet", tabindex: "-1", autofocus: true}, text);

/** @param {string} label @param {() => Promise<unknown>} end */
function endButton(label, end) {
	const click = (/** @type {any} */ {target}) => end().then(() => target.closest("dialog").close());
	return el("td", {class: "act"}, el("button", {type: "button", click}, label));
}

/** A cluster's name, above its last renewal. @param {string} name @param {{renewed_at?: string | null, overdue?: boolean}} report */
function clusterCell(name, {renewed_at, overdue}) {
	const renewal = renewed_at && el("span", {class: "about"}, texts.renewed, ago(renewed_at));
	return el("td", {class: "wide"}, el("bdi", null, name), overdue && [" ", badge(texts.overdue, "warning", "warning")], renewal);
}

/** Shows the holds by cluster, with buttons that release them. @param {string} path of the package */
export async function showHolds(path) {
	const {data, last} = await api(`${path}/holds?per_page=100`);
	/** @type {Map<string, Api.Hold & {images: number}>} the longest hold of each */
	const clusters = new Map();
	for (const hold of data) {
		const before = clusters.get(hold.cluster) ?? {...hold, images: 0};
		clusters.set(hold.cluster, {...(hold.until > before.until ? hold : before), images: before.images + 1});
	}
	const rows = [...clusters].map(([name, hold]) =>
		el(
			"tr",
			null,
			name === RESTORED ? el("td", {class: "wide"}, texts.restored) : clusterCell(name, hold),
			el("td", {class: "number", "data-label": texts.images}, count(hold.images)),
			el("td", {class: "time", "data-label": texts.until}, ago(hold.until, "short")),
			endButton(texts.endHold, () =>
				changeDialog(texts.endTitle, texts.endWhy, texts.endHold, {method: "DELETE", path: `${path}/holds/${encodeURIComponent(name)}`})),
		),
	);
	return showInfo(texts.title, [
		rows.length > 0 && introduction(texts.holdsWhy),
		rows.length > 0 && table([[texts.holder], [texts.images, "number"], [texts.until], ["", "act"]], rows),
		last > 1 && el("p", {class: "quiet"}, texts.firstPage),
		last === 1 && [...clusters.keys()].every(name => name === RESTORED) && el("p", {class: "quiet"}, texts.noHolds),
	]);
}

/** Shows the clusters that report with the user's account, or all of them to an elevated site admin. */
export async function showClusters() {
	const {data, last} = await api("holds?per_page=100");
	const rows = data.map((/** @type {Api.HoldCluster} */ one) =>
		el(
			"tr",
			null,
			clusterCell(one.name, one),
			el("td", {"data-label": texts.account}, one.account),
			el("td", {class: "number", "data-label": texts.images}, count(one.held), one.unprotected > 0 && el("p", {class: "soon"}, texts.unprotected(one.unprotected))),
			endButton(texts.retire, () => api(`holds/${encodeURIComponent(one.name)}`, {method: "DELETE"})),
		),
	);
	return showInfo(texts.clustersTitle, [
		introduction(rows.length > 0 ? texts.clustersWhy : texts.noClusters),
		rows.length > 0 && table([[texts.cluster], [texts.account], [texts.images, "number"], ["", "act"]], rows),
		last > 1 && el("p", {class: "quiet"}, texts.firstPage),
	]);
}
