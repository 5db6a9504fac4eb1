// /admin/sites: lists and removes the registered second sites.
import {admin, adminPage} from "./admin";
import {ago, badge, confirmDialog, count, el, t, table} from "./core.js";
import {texts} from "../text/admin_sites";

/** @param {string} name */
async function remove(name) {
	const send = () => admin(`admin/sites/${encodeURIComponent(name)}`, {method: "DELETE"});
	await confirmDialog(texts.removeTitle(name), texts.removeWhy, t.remove, send);
}

adminPage(async (_, mayChange) => {
	/** @type {Api.SiteList} */
	const {sites} = (await admin("admin/sites")).data;
	const row = (/** @type {Api.Site} */ {name, reported_at, silent, lag_seconds}) =>
		el(
			"tr",
			null,
			el("td", {class: "wide"}, el("bdi", {class: "name"}, name)),
			el("td", {class: "time", "data-label": texts.reported}, ago(reported_at), silent && [" ", badge(texts.silent, "warning")]),
			el("td", {class: "time", "data-label": texts.lag}, lag_seconds === null ? texts.unknown : texts.seconds(count(lag_seconds))),
			el("td", {class: "act"}, mayChange && el("button", {type: "button", class: "danger", click: () => remove(name)}, t.remove)),
		);
	const columns = [t.name, [texts.reported, "time"], [texts.lag, "time"], ["", "act"]];
	return [el("p", {class: "quiet"}, sites.length > 0 ? texts.why : texts.none), sites.length > 0 && table(columns, sites.map(row))];
});
