// /admin/jobs: starts a consistency check or a forge sync, and lists the keeper's background jobs.
import {admin, adminPage} from "./admin";
import {ago, badge, card, count, el, manualLink, notice, redraw, redrawSoon, t, table, whileBusy} from "./core.js";
import {texts} from "../text/admin_jobs";

const BACKLOG_MAX = 10000;

/** @param {Api.CheckResult} result */
function checkResult({clean, findings, partitions, copies, checks, warnings, leftover_access = []}) {
	const lines = (/** @type {object} */ counts, /** @type {string} */ label) =>
		Object.entries(counts)
			.filter(([, n]) => n > 0)
			.map(([name, n]) => el("p", null, badge(label), " ", texts.warnings[name]?.(count(n)) ??
				[el("code", null, name), ` ${count(n)} `, manualLink("troubleshooting.md#consistency-check-findings")]));
	const summary = texts.summary(count(findings), count(partitions), count(copies));
	const details = [...lines(checks, texts.finding), ...lines(warnings, texts.warning)];
	const leftovers = leftover_access.map(({description, run_by, command}) =>
		el("p", {lang: "en"}, `${description} (${run_by}): `, el("code", null, command)));
	return [notice(clean ? "good" : "danger", summary), ...details, ...leftovers];
}

/** @param {Api.SyncResult} result */
function syncResult({output, errors, omitted}) {
	return [
		...errors.map(error => notice("danger", error)),
		output.length > 0 && el("div", {class: "snippet"}, el("pre", {tabindex: "0"}, output.join("\n"))),
		omitted > 0 && el("p", {class: "quiet"}, texts.omitted(count(omitted))),
	];
}

/** @param {Api.Operation} operation */
function describe({state, created_at, progress, error, result}) {
	const left = progress?.remaining ? texts.remaining(count(progress.remaining)) : "";
	const tone = state === "failed" ? "danger" : "";
	return [
		el("p", null, badge(texts.states[state], tone), " ", ago(created_at)),
		progress && el("p", null, texts.phases[progress.phase], left),
		error && !result && notice("danger", error),
		...(!result ? [] : "clean" in result ? checkResult(result) : syncResult(result)),
	];
}

/**
 * The last operation of a kind, which is followed until it ends.
 * @param {"checks" | "syncs"} kind @param {[string, object][]} actions the label and the request of each button
 */
async function operationCard(kind, actions) {
	const path = `manage/v1/${kind}`;
	const buttons = actions.map(([label, body]) => {
		const start = () => admin(path, {method: "POST", body}).then(redraw); // api() does not redraw after a dry run
		const button = el("button", {type: "button"}, label);
		button.addEventListener("click", () => whileBusy(button, start));
		return button;
	});
	/** @type {Api.Operation[]} */
	const operations = (await admin(path)).data.operations;
	const last = operations.find(({options}) => !options.status_only);
	const operation = last && (await admin(`${path}/${last.id}`)).data;
	if (operation?.finished_at === null) redrawSoon();
	const place = el("div", {id: kind, class: "operation", role: "status"}, operation && describe(operation));
	const tools = el("div", {class: "tools"}, el("p", {class: "quiet"}, texts.why[kind]), buttons);
	return card(texts[kind], [tools, place]);
}

/** @param {Api.KeeperJob} job */
function jobRow({name, state, last_success_at: success, last_error: error, backlog}) {
	const detail = error && el("span", {class: "detail"}, ago(error.at), ` · ${error.keeper}: ${error.message}`);
	const queued = backlog === null ? "–" : count(backlog) + (backlog < BACKLOG_MAX ? "" : "+");
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("span", {class: "name"}, texts.job(name)), detail),
		el("td", null, badge(texts.states[state], state === "ok" ? "good" : "warning")),
		el("td", {class: "time", "data-label": texts.success}, success ? ago(success) : "–"),
		el("td", {class: "time", "data-label": texts.backlog}, queued),
	);
}

async function jobList() {
	/** @type {Api.JobList} */
	const {jobs, keepers, keepers_without_report} = (await admin("manage/v1/jobs")).data;
	const columns = [t.name, texts.state, [texts.success, "time"], [texts.backlog, "time"]];
	jobs.sort((a, b) => Number(a.state === "ok") - Number(b.state === "ok"));
	return card(texts.jobs, [
		keepers_without_report > 0 && notice("warning", texts.unreported),
		!keepers.some(keeper => keeper.running) && notice("warning", texts.noKeeper),
		jobs.length > 0 && table(columns, jobs.map(jobRow)),
	]);
}

adminPage(({user}, mayChange) =>
	Promise.all([
		user?.site_admin && operationCard("checks", [[texts.check, {}]]),
		user?.site_admin && operationCard("syncs", mayChange ? [[texts.preview, {dry_run: true}], [texts.sync, {}]] : []),
		jobList(),
	]),
);
