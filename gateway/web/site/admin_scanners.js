// /admin/scanners: lists, registers and removes the workers that scan images and verify signatures.
import {ago, badge, card, command, confirmDialog, count, el, field, icon, notice, showDialog, showInfo, t, table} from "./core.js";
import {admin, adminPage} from "./admin";
import {texts} from "../text/admin_scanners";

const PATH = "admin/scanners";

async function register() {
	const name = el("input", {id: "name", required: true, autocomplete: "off", autocapitalize: "none", spellcheck: "false"});
	const create = () => admin(PATH, {method: "POST", body: {name: name.value.trim()}});
	const {data} = await showDialog(texts.add, field(t.name, name), texts.add, create, {errors: {"name.already_exists": t.nameTaken}});
	const content = [el("p", null, t.shownOnce), command(data.token), el("p", {class: "quiet"}, texts.tokenWhy)];
	showInfo(texts.registered(data.name), content);
}

/** @param {Api.Scanner} scanner */
async function remove({id, name}) {
	await confirmDialog(texts.removeTitle(name), texts.removeWhy, t.remove, () => admin(`${PATH}/${id}`, {method: "DELETE"}));
}

/** @param {Api.Scanner} scanner @param {boolean} mayChange */
function row(scanner, mayChange) {
	const {name, programs, seen_at, database_built_at} = scanner;
	const versions = Object.entries(programs).map(([program, version]) => `${program} ${version}`);
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("span", {class: "name"}, name), el("span", {class: "detail"}, el("bdi", null, versions.join(", ")))),
		el("td", {class: "time", "data-label": texts.seen}, seen_at ? [ago(seen_at), scanner.silent && [" ", badge(texts.silent, "warning")]] : badge(texts.neverSeen, "warning")),
		el(
			"td",
			{class: "time", "data-label": texts.database},
			database_built_at ? ago(database_built_at) : badge(texts.noDatabase, "warning"),
			database_built_at && scanner.stale && [" ", badge(texts.stale, "warning", "clock")],
		),
		el("td", {class: "act"}, mayChange && el("button", {type: "button", class: "danger", click: () => remove(scanner)}, t.remove)),
	);
}

adminPage(async (_, mayChange) => {
	/** @type {Api.ScannerList} */
	const {scanners, queue, required_by, stale} = (await admin(PATH)).data;
	const oldest = new Date(Date.now() - queue.oldest_seconds * 1000).toISOString();
	const figures = Object.entries(texts.queueFigures).map(([key, label]) => [
		el("dt", null, label),
		el("dd", null, count(queue[/** @type {keyof typeof queue} */ (key)])),
	]);
	if (queue.oldest_seconds > 0) figures.push([el("dt", null, texts.oldest), el("dd", null, ago(oldest))]);
	return [
		el("div", {class: "tools"}, el("p", {class: "quiet"}, texts.why), mayChange && el("button", {type: "button", class: "main", click: register}, texts.add)),
		scanners.length === 0 && required_by.length > 0 && notice("warning", texts.required(required_by.join(", "))),
		stale && notice("warning", texts.allStale),
		scanners.length > 0
			? table([t.name, [texts.seen, "time"], [texts.database, "time"], ["", "act"]], scanners.map(one => row(one, mayChange)))
			: el("div", {class: "empty"}, icon("shield"), el("h2", null, texts.none), el("p", null, texts.noneWhy)),
		scanners.length > 0 && card(texts.queue, el("dl", {class: "config"}, figures)),
	];
});
