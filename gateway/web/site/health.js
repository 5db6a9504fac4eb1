// /admin: the operations dashboard, with the list of problems, the disks, and the switches for read-only and maintenance mode.
import {admin, adminPage, unlessAuditor} from "./admin";
import {bucketSection} from "./bucket";
import {storageSection} from "./capacity";
import {api, badge, count, el, fill, icon, manualLink, notice, progressBar, redraw, replaceInPlace, showDialog, size, withManualLinks} from "./core.js";
import {problemDetails, problemRemedy, problemSummary} from "./problem_text";
import {probeSection, processSection, processTiles} from "./processes";
import {nodeTable} from "./disks";
import {h} from "../text/health";

/** @typedef {import("./capacity.js").Storage} Storage */

/** @param {string} code @param {"fix" | "dismiss" | "undismiss"} action */
function decisionButton(code, action, texts = h.decisions[action]) {
	const {label, question, why} = texts,
		lasts = code === "backup_old" && action === "dismiss",
		send = () => admin(`manage/v1/problems/${code}/${action}`, {method: "POST"}),
		click = () => showDialog(question, el("p", null, lasts ? h.dismissBackups : why), label, send);
	return unlessAuditor(el("button", {type: "button", click}, label));
}

/** @param {Api.RegistryProblem} problem */
function problemItem(problem) {
	const {code, severity, count: total, details, dismissed} = problem,
		remedy = problemRemedy(problem)
			.split("`")
			.map((text, at) => (at % 2 ? el("code", null, text) : withManualLinks(text)));
	return el(
		"li",
		{"data-code": code},
		badge(dismissed ? h.dismissed : h.severities[severity], severity === "critical" ? "danger" : severity === "warning" ? "warning" : ""),
		el(
			"div",
			null,
			el("strong", null, problemSummary(problem)),
			" ",
			el("code", {class: "quiet"}, code),
			el(
				"ul",
				null,
				problemDetails(problem).map(detail => el("li", null, detail)),
				total > details.length && el("li", null, h.more(count(total - details.length))),
			),
			el("p", {class: "quiet"}, remedy, h.fullStop, " ", manualLink(`problems.md#${code}`)),
			(dismissed || severity === "warning") &&
				el(
					"p",
					null,
					code === "disabled_by_restore" && [decisionButton(code, "fix"), " "],
					code.startsWith("clock_") && [decisionButton(code, "fix", h.decisions.clock), " "],
					decisionButton(code, dismissed ? "undismiss" : "dismiss"),
				),
		),
	);
}

/**
 * It asks for attention exactly if `packhouse status` fails, and is green only if the registry is fully available.
 * @param {Api.Status} status @param {string | false} [mode] describes the mode that is on
 */
function verdict({stale, problems, processes = []}, mode) {
	const has = (/** @type {string} */ severity) => problems.some(problem => problem.severity === severity),
		silent = processes.filter(process => process.state === "silent").map(process => process.name),
		concerns = [
			(has("critical") || has("warning")) && h.needsAction,
			mode,
			stale && h.incomplete,
			silent.length > 0 && h.silent(silent.length, silent.slice(0, 5).join(", ") + (silent.length > 5 ? ", …" : "")),
		].filter(Boolean),
		tone = has("critical") ? "danger" : concerns.length > 0 ? "warning" : "good",
		now = new Date();
	return el(
		"div",
		{class: `note health ${tone}`},
		icon(tone === "good" ? "done" : "warning"),
		el(
			"div",
			null,
			el("h2", null, concerns[0] ?? (problems.length > 0 ? h.onlyAdvice : h.noProblems)),
			concerns.slice(1).map(text => el("p", null, text, h.fullStop)),
			processes.length > 0 && el("p", {class: "quiet"}, h.checkedAt, el("time", {datetime: now.toISOString()}, now.toLocaleTimeString(document.documentElement.lang))),
		),
	);
}

/** @param {Api.RebuildProgress} rebuild */
function rebuildSection({state, percent, copied_bytes, remaining_bytes, remaining_seconds}) {
	const minutes = Math.ceil((remaining_seconds ?? 0) / 60),
		time = minutes > 0 ? h.timeLeft(Math.floor(minutes / 60), minutes % 60) : h.rebuildStates[state];
	return el(
		"section",
		{id: "rebuild"},
		el("h2", null, h.rebuild),
		progressBar(h.rebuild, percent, 100, state === "running" ? "" : "warning"),
		el("p", null, h.rebuilt(percent, size(copied_bytes), size(remaining_bytes)), time),
	);
}

/** @param {"read-only" | "maintenance"} name @param {string | null} message null: it is off */
function modeRow(name, message) {
	const words = h.modes[name],
		field = el("input", {id: "message", maxlength: "500", placeholder: h.messageLike}),
		on = message !== null;
	/** @param {Api.ModeWanted} body */
	const set = body => admin(`manage/v1/${name}`, {method: "POST", body});
	const begin = () =>
		showDialog(
			words.question,
			[
				el("p", null, words.why),
				el("div", {class: "field"}, el("label", {for: "message"}, h.message), field),
			],
			words.begin,
			() => set({enabled: true, [`${name.replace("-", "_")}_mode_message`]: field.value.trim()}),
		).then(() => scrollTo(0, 0)); // where the banner and the switches then are
	const end = () =>
		showDialog(words.endQuestion, el("p", null, h.endWhy), h.end, () => set({enabled: false}));
	return el(
		"div",
		{class: "mode"},
		el(
			"div",
			null,
			el("strong", null, words.name),
			" ",
			on ? el("span", {class: "soon"}, h.isOn) : el("span", {class: "quiet"}, h.isOff),
			el("p", {class: "quiet"}, on && message !== "" ? el("bdi", null, message) : words.why),
		),
		unlessAuditor(el("button", {type: "button", click: on ? end : begin}, on ? h.end : words.begin)),
	);
}

/** @param {Storage} storage @param {Api.Status} status @param {import("./core.js").Session} modes */
function dashboard(storage, status, modes) {
	// The headline and the switches, which then come first, replace this problem.
	const problems = status.problems.filter(problem => problem.code !== "writes_disabled"),
		mode = modes.maintenance !== null ? h.inMaintenance : problems.length < status.problems.length && h.inReadOnly,
		switches = el("section", null, el("h2", null, h.whoMay), modeRow("read-only", modes.read_only), modeRow("maintenance", modes.maintenance)),
		known = !problems.some(problem => ["keeper_down", "database_write_failed"].includes(problem.code));
	return el("div", {class: "operations"},
		verdict(status, mode),
		mode && switches,
		problems.length > 0 && el("ul", {class: "problems"}, problems.map(problemItem)),
		processTiles(status),
		status.rebuild && rebuildSection(status.rebuild),
		storageSection(storage, status),
		storage.bucket && bucketSection(storage.bucket),
		probeSection(status),
		processSection(status),
		el("section", {id: "disks"}, el("h2", null, h.disks), nodeTable(storage.nodes, known)),
		!mode && switches,
	);
}

const STORAGE = "manage/v1/storage?include=nodes,days,bucket,accounts";
const STATUS = "manage/v1/status";
const REFRESH_MS = 10000;

/**
 * Refreshes while the tab is visible. It never renews the elevation and stops when that expires, so an open tab cannot
 * keep an idle session alive.
 * @param {HTMLElement} place
 */
function keepFresh(place) {
	let timer = 0,
		paused = false;
	const schedule = () => {
		clearTimeout(timer);
		timer = Number(setTimeout(refresh, REFRESH_MS));
	};
	const refresh = async () => {
		if (!place.isConnected) return document.removeEventListener("visibilitychange", refresh);
		if (document.hidden || paused) return undefined;
		try {
			const [storage, status, modes] = await Promise.all([STORAGE, STATUS, "session"].map(path => api(path, {anonymous: true})));
			// A dialog returns the focus to the button that opened it, which must still exist.
			if (!document.querySelector("dialog")) replaceInPlace(place, (place = dashboard(storage.data, status.data, modes.data)));
		} catch (error) {
			const {status, message} = /** @type {import("./core.js").ApiError} */ (error),
				resume = el("button", {type: "button", click: redraw}, h.resume);
			paused = status === 401 || status === 403;
			fill(place, verdict({stale: true, problems: []}), paused ? notice("warning", h.paused, " ", resume) : notice("danger", h.stale(message)));
		}
		return schedule();
	};
	document.addEventListener("visibilitychange", refresh);
	schedule();
}

adminPage(async state => {
	// In sequence, because the first request may have to elevate the session.
	const place = dashboard((await admin(STORAGE)).data, (await admin(STATUS)).data, state);
	keepFresh(place);
	return place;
});
