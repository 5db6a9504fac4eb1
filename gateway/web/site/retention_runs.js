// An owner's runs of the retention rules: the results, the next run, "Run now", and the undo of a run in all packages.
import {
	ago, api, badge, card, count, el, redraw, redrawSoon, showDialog, showInfo, showToast, t, whileBusy,
} from "./core.js";
import {exemptionNotice} from "./cleanup_notices";
import {withParameters} from "./platforms";
import {previewNow} from "./retention_preview";
import {texts} from "../text/retention_runs";

const ROWS = 5;
const SHOWN = 50; // images in a list

/** @param {string} title @param {Api.RetentionRunImage[]} images */
function imageList(title, images) {
	const line = (/** @type {Api.RetentionRunImage} */ {package: name, name: digest, tags, reason, tags_in_use: used}) =>
		el("li", null,
			name && [el("bdi", null, name), " "],
			tags.length > 0 ? el("strong", null, tags.join(", ")) : el("code", null, digest.slice(0, 19)), " ",
			el("span", {class: "quiet"}, reason ? texts.reasons[reason] : used && texts.tagsInUse(used.join(", "))));
	return images.length > 0 && el("section", {class: "effects"},
		el("h3", null, `${title} `, el("span", {class: "number"}, `(${count(images.length)})`)),
		el("ul", {tabindex: "0"}, images.slice(0, SHOWN).map(line),
			images.length > SHOWN && el("li", {class: "quiet"}, t.andMore(images.length - SHOWN))));
}

/** Sends an undo page by page, and combines the results. @param {string} address @param {boolean} dry_run */
async function sendUndo(address, dry_run) {
	/** @type {Api.RetentionUndo} */
	const all = {images: [], refused: [], exempt_until: null, dry_run, cursor: null};
	do {
		/** @type {Api.RetentionUndo} */
		const page = (await api(address, {method: "POST", body: {dry_run, cursor: all.cursor}})).data;
		all.images.push(...page.images);
		all.refused.push(...page.refused);
		all.exempt_until ??= page.exempt_until;
		all.cursor = page.cursor;
	} while (all.cursor !== null);
	return all;
}

/** @param {Api.RetentionUndo} result */
function undoSummary({images, refused, exempt_until, dry_run}) {
	const rules = [...new Set(images.map(one => one.rule))];
	return [
		rules.length > 0 && el("p", null, texts.deletedBy(rules)),
		imageList(dry_run ? texts.willRestore : texts.restored, images.filter(one => !one.tags_in_use)),
		imageList(texts.withoutTags, images.filter(one => one.tags_in_use)),
		imageList(texts.refused, refused),
		exemptionNotice(exempt_until),
	];
}

/** @param {string} address of the undo */
async function undo(address) {
	const plan = await sendUndo(address, true);
	if (plan.images.length === 0) return void showInfo(texts.nothing, undoSummary(plan));
	const restore = () => sendUndo(address, false);
	showDialog(texts.undoTitle, undoSummary(plan), texts.restore(plan.images.length), restore).then(result =>
		result.refused.length > 0 ? showInfo(texts.incomplete, undoSummary(result)) : showToast(t.restored));
	return undefined;
}

/** @param {string} path of the owner */
async function runNow(path) {
	const {deletes, content} = await previewNow(path),
		start = () => api(`${path}/retention/runs`, {method: "POST"});
	showDialog(texts.runTitle, content, texts.runNow, start, {danger: deletes}).then(() => turnTo(1));
}

/** @param {string} label @param {() => Promise<void>} work */
function actionButton(label, work) {
	const click = () => whileBusy(button, work);
	const button = el("button", {type: "button", click}, label);
	return button;
}

/** @param {Api.RetentionRun} run */
function describe({state, images, packages, restored, failures, scheduled, requested_by, started_at}) {
	const facts = [restored > 0 && texts.restoredCount(restored), scheduled ? texts.scheduled : requested_by?.login];
	return el("span", null,
		state !== "finished" && [badge(texts.states[state]), " "],
		(state === "finished" || images > 0) && el("strong", null, texts.result(images, packages), " "),
		failures > 0 && [badge(texts.failures(failures), "warning"), " "],
		el("span", {class: "quiet"}, facts.filter(Boolean).map(fact => `${fact} · `), ago(started_at)));
}

/** @param {number} number of a page of runs */
function turnTo(number) {
	history.replaceState(null, "", withParameters({page: number > 1 ? String(number) : null}));
	return redraw();
}

/** @param {string} path of the owner @param {boolean} mayChange */
export async function runsCard(path, mayChange) {
	const page = Number(new URLSearchParams(location.search).get("page")) || 1;
	/** @type {Api.RetentionRuns} */
	const {runs, next_run_at: next} = (await api(`${path}/retention/runs?per_page=${ROWS}&page=${page}`)).data;
	if (runs.some(run => run.state !== "finished")) redrawSoon();
	const row = (/** @type {Api.RetentionRun} */ run) =>
		el("li", null, describe(run), mayChange && run.restored < run.images &&
			actionButton(texts.undo, () => undo(`${path}/retention/runs/${run.id}/restore`)));
	const content = [
		el("p", null, next === null ? texts.notScheduled : texts.next(ago(next, "long", texts.soon))),
		runs.length > 0 && el("div", {class: "runs"}, el("ul", null, runs.map(row))),
		page > 1 && [el("button", {type: "button", click: () => turnTo(page - 1)}, texts.newer), " "],
		runs.length === ROWS && el("button", {type: "button", click: () => turnTo(page + 1)}, texts.older),
	];
	return card(texts.title, content, mayChange && next !== null && actionButton(`${texts.runNow}…`, () => runNow(path)));
}
