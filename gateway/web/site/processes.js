// The tiles and the tables of the processes and the probe on /admin, and the tile of the last backup.
import {tile} from "./chart";
import {ago, badge, el, t, table} from "./core.js";
import {processName} from "./problem_text";
import {texts} from "../text/processes";

/** @typedef {Exclude<Api.RegistryProcess["kind"], "standby">} Kind */

/** @type {Record<Kind, string>} */
const LINKS = {database: "#processes", gateway: "#processes", keeper: "#processes", storage: "#disks", scanner: "/admin/scanners"};

/** @param {Api.RegistryProcess["state"]} state */
const stateBadge = state => (state === "running" ? badge(texts.states.running, "good", "done") : badge(texts.states[state], "warning", "warning"));

/** @param {Kind} kind @param {Api.Status} status */
function processTile(kind, {processes, problems}) {
	const all = processes?.filter(one => one.kind === kind) ?? [],
		silent = all.filter(one => one.state === "silent");
	const show = (/** @type {string} */ value, /** @type {HTMLElement} */ mark) => tile(texts.groups[kind], value, LINKS[kind], el("div", null, mark));
	if (!processes || all.some(one => one.state === "unknown")) return show(texts.states.unknown, badge(texts.notChecked, "warning", "warning"));
	if (all.length === 0) return show(texts.none, kind === "scanner" ? badge(texts.notScanned) : stateBadge("silent"));
	if (kind === "database") {
		const failing = problems.some(problem => problem.code === "database_write_failed"),
			mark = failing ? badge(texts.writesFail, "danger", "warning") : stateBadge("running");
		return show(`PostgreSQL ${all[0].version}`, mark);
	}
	const value = texts.share(all.length - silent.length, all.length);
	if (kind === "storage" && problems.some(problem => problem.code === "disk_write_failed"))
		return show(value, badge(texts.diskFails, "danger", "warning"));
	return show(
		value,
		silent.length > 0 ? badge(texts.silent(silent.length), "warning", "warning") : stateBadge("running"),
	);
}

/** @param {Api.Status} status */
function backupTile({backup, problems}) {
	const overdue = problems.some(problem => problem.code === "backup_old" && !problem.dismissed),
		mark = backup && backup.complete_at !== undefined && backup.complete_at !== backup.made_at
			? badge(texts.withoutLayers, "warning", "warning")
			: backup ? badge(texts.backups[backup.kind], overdue ? "warning" : "good", overdue ? "clock" : "done") : badge(backup === null ? texts.noBackup : texts.notChecked, "warning", "warning");
	return tile(texts.backup, backup ? ago(backup.made_at) : backup === null ? texts.none : texts.states.unknown, null, el("div", null, mark));
}

/** @param {Api.ProbeResult["state"]} state */
function probeBadge(state) {
	const text = texts.probeStates[state];
	if (state === "unused") return badge(text);
	return state === "passed" ? badge(text, "good", "done") : badge(text, "danger", "warning");
}

/** @param {Api.Status} status */
function probeTile({probes = []}) {
	const shown = probes.find(one => one.state === "failing") ?? probes.find(one => one.state === "passed");
	const mark = !shown ? badge(texts.notChecked, "warning", "warning")
		: shown.state === "passed" && shown.kind === "listener" ? badge(texts.listenerOnly) : probeBadge(shown.state);
	const value = shown ? ago(shown.checked_at, "long", t.underMinuteAgo) : texts.states.unknown;
	return tile(texts.probe, value, "#probe", el("div", null, mark));
}

/** @param {Api.ProbeResult} probe */
function probeRow({kind, target, state, operation, checked_at, step, error}) {
	const about = step ? [texts.probeStep(step), el("bdi", null, error)] : texts.probeOperations[operation];
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("span", {class: "name"}, texts.probeKinds[kind]), " ", el("bdi", null, processName(target))),
		el("td", {class: "wraps"}, probeBadge(state), el("span", {class: "about"}, about)),
		el("td", {class: "time", "data-label": texts.probeChecked}, ago(checked_at, "short", t.underMinuteAgo)),
	);
}

/** @param {Api.Status} status */
export function probeSection({probes = []}) {
	return el(
		"section",
		{id: "probe"},
		el("h2", null, texts.probe),
		probes.length > 0 && table([texts.probeTarget, texts.state, texts.probeChecked], probes.map(probeRow)),
		el("p", {class: "quiet"}, probes.length > 0 ? texts.probeAbout : texts.noProbe),
	);
}

/** @param {Api.Status} status */
export function processTiles(status) {
	const kinds = /** @type {Kind[]} */ (Object.keys(LINKS));
	return el("div", {class: "tiles"}, kinds.map(kind => processTile(kind, status)), probeTile(status), backupTile(status));
}

/** @param {Api.RegistryProcess} process */
function processRow({kind, name, host, state, version, confinement, started_at, seen_at}) {
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("span", {class: "name"}, texts.kinds[kind]), " ", el("bdi", null, name)),
		el("td", {class: "wraps", "data-label": texts.host}, host !== name && host && el("bdi", null, host)),
		el("td", null, stateBadge(state), state !== "running" && seen_at && el("span", {class: "about"}, texts.seen, ago(seen_at, "short", t.underMinuteAgo))),
		el("td", {"data-label": texts.version}, version),
		el("td", {"data-label": texts.confinement}, confinement && texts.confinements[confinement]),
		el("td", {class: "time", "data-label": texts.started}, started_at && ago(started_at, "short")),
	);
}

/** Storage daemons have a table of their own. @param {Api.Status} status */
export function processSection({processes}) {
	const rows = processes?.filter(one => one.kind !== "storage").map(processRow);
	return el(
		"section",
		{id: "processes"},
		el("h2", null, texts.title),
		rows && table([texts.process, texts.host, texts.state, texts.version, texts.confinement, texts.started], rows),
		el("p", {class: "quiet"}, rows ? texts.limits : texts.needsPrimary),
	);
}
