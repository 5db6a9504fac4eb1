// /admin: the list of problems, the state of the storage, the list of disks, and the switches for read-only and maintenance mode.
import {a, admin, adminPage, changeMenu} from "./admin.js";
import {bucketSection} from "./bucket.js";
import {ago, api, badge, count, el, fill, icon, notice, progressBar, showDialog, size, t, table} from "./core.js";

/** The API's storage overview. @typedef {Required<Omit<Api.Storage, "bucket">> & Api.Storage} Storage */

/** @param {Api.RegistryProblem} problem */
function problemItem({code, severity, count: total, details, ...english}) {
	const [summary, remedy] = problemTexts[code] ?? [english.summary, english.remedy];
	return el(
		"li",
		{"data-code": code},
		badge(h.severities[severity], severity === "critical" ? "danger" : severity === "warning" ? "warning" : ""),
		" ",
		el("strong", null, summary),
		" ",
		el("code", {class: "quiet"}, code),
		el(
			"ul",
			null,
			details.map(detail => el("li", null, el("bdi", {lang: "en"}, detail))),
			total > details.length && el("li", null, h.more(count(total - details.length))),
		),
		el("p", null, remedy.split("`").map((text, at) => (at % 2 ? el("code", null, text) : text)), h.fullStop),
	);
}

/** The server's list, most severe first, under a headline that depends on nothing else. @param {Api.Problems} list */
function problemList({stale, problems}) {
	const needsAction = problems.some(problem => problem.severity !== "info"),
		headline = stale ? h.incomplete : needsAction ? h.needsAction : problems.length > 0 ? h.onlyAdvice : h.noProblems;
	return [
		el("div", {class: stale || needsAction ? "health soon" : "health"}, icon(stale || needsAction ? "warning" : "done"), el("h2", null, headline)),
		problems.length > 0 && el("ul", {class: "problems"}, problems.map(problemItem)),
	];
}

/** @param {Storage} storage */
function replicaStatus(storage) {
	const short = Object.entries(storage.copies_short).filter(([, parts]) => parts > 0);
	if (short.length > 0) return short.map(([left, parts]) => el("div", null, h.copiesLeft(Number(left), storage.replicas, count(parts))));
	if (storage.bucket?.cold_blobs) return h.copiesOnDisks(storage.replicas);
	return storage.lost_blobs > 0 ? h.copiesOfRest(storage.replicas) : h.copiesFine(storage.replicas);
}

/** The progress of rebalancing, and what blocks it. @param {Storage} storage */
function rebalancingStatus({moves}) {
	return (
		moves.under_way + moves.left > 0 && [
			el("dt", null, h.moves),
			el("dd", null, h.movesLeft(count(moves.to_copy)), " ", el("span", {class: "quiet"}, moves.why_not)),
		]
	);
}

const DAY = 86400000;

/** The recent growth as a chart and as text, and when the disks will be full at that rate. @param {Storage} storage */
function growthTrend({days, used_bytes, usable_bytes}) {
	const at = days.map(one => Date.parse(one.day) / DAY),
		used = days.map(one => one.used_bytes);
	const span = at[at.length - 1] - at[0],
		grown = used[used.length - 1] - used[0],
		left = Math.round(((usable_bytes - used_bytes) / grown) * span);
	if (!(span > 0)) return null;
	const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg"),
		line = document.createElementNS("http://www.w3.org/2000/svg", "polyline"),
		most = Math.max(1, ...used);
	svg.setAttribute("viewBox", "0 0 130 30");
	svg.setAttribute("class", "chart");
	svg.setAttribute("aria-hidden", "true");
	line.setAttribute(
		"points",
		at.map((/** @type {number} */ day, /** @type {number} */ i) => [
			1 + (128 * (day - at[0])) / span,
			29 - (20 * used[i]) / most, // level with the words where nothing grows
		]).join(" "),
	);
	svg.append(line);
	return [
		el("dt", null, h.trend),
		el(
			"dd",
			{class: "trend"},
			svg,
			el(
				"span",
				null,
				h.grown(size(Math.max(0, grown)), span),
				" ",
				grown > 0 && span >= 7 && left > 0 && left < 3650 && el("span", {class: "quiet"}, h.fullIn(count(left))),
			),
		),
	];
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
		).then(() => location.reload());
	const end = () =>
		showDialog(words.endQuestion, el("p", null, h.endWhy), h.end, () => set({enabled: false})).then(() =>
			location.reload(),
		);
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
		el("button", {type: "button", click: on ? end : begin}, on ? h.end : words.begin),
	);
}

/**
 * @param {Storage} storage @param {Api.Problems} list @param {import("./core.js").Session} modes
 * @returns {[status: any[], controls: any[]]}
 */
function drawHealth(storage, list, modes) {
	const {nodes} = storage;
	// Replaced, waiting and drained daemons need not be reachable.
	const wanted = nodes.filter((/** @type {Api.StorageNode} */ node) => node.state !== "out" || !node.remove);
	// Without a keeper, all disks appear unreachable although they may be serving.
	const known = !list.problems.some(problem => problem.code === "keeper_down");
	const status = [
		problemList(list),
		el(
			"dl",
			{class: "config"},
			el("dt", null, h.disks),
			el(
				"dd",
				null,
				!known ? h.unknown : h.disksAnswer(wanted.filter((/** @type {Api.StorageNode} */ node) => node.heard).length, wanted.length),
			),
			el("dt", null, h.copies),
			el("dd", null, known ? replicaStatus(storage) : h.unknown),
			rebalancingStatus(storage),
			el("dt", null, h.room),
			el(
				"dd",
				null,
				h.roomUsed(size(storage.used_bytes), size(storage.usable_bytes)),
				" ",
				el("span", {class: "quiet"}, h.fullest(`${storage.fullest}%`)),
			),
			growthTrend(storage),
			el("dt", null, h.readAt),
			el("dd", null, el("time", {datetime: new Date().toISOString()}, new Date().toLocaleTimeString(document.documentElement.lang))),
		),
		storage.bucket && bucketSection(storage.bucket),
	];
	const controls = [
		el("section", null, el("h2", null, h.disks), nodeTable(nodes)),
		el(
			"section",
			null,
			el("h2", null, h.whoMay),
			modeRow("read-only", modes.read_only),
			modeRow("maintenance", modes.maintenance),
		),
	];
	return [status, controls];
}

const STORAGE = "manage/v1/storage?include=nodes,days,bucket";
const PROBLEMS = "manage/v1/problems";
const REFRESH_MS = 10000;

/**
 * Refreshes while the tab is visible. It never renews the elevation and stops when that expires, so an open tab cannot
 * keep an idle session alive.
 * @param {(storage: Storage, list: Api.Problems, modes: import("./core.js").Session) => void} show @param {HTMLElement} stale
 */
function keepFresh(show, stale) {
	let timer = 0,
		paused = false;
	const schedule = () => {
		clearTimeout(timer);
		timer = Number(setTimeout(refresh, REFRESH_MS));
	};
	const refresh = async () => {
		if (document.hidden || paused) return;
		try {
			const [storage, list, modes] = await Promise.all([STORAGE, PROBLEMS, "session"].map(path => api(path, {anonymous: true})));
			show(storage.data, list.data, modes.data);
			fill(stale);
		} catch (error) {
			const {status, message} = /** @type {import("./core.js").ApiError} */ (error),
				resume = el("button", {type: "button", click: () => location.reload()}, h.resume);
			paused = status === 401 || status === 403;
			document.querySelector(".health")?.replaceWith(problemList({stale: true, problems: []})[0] || "");
			fill(stale, paused ? notice("warning", h.paused, " ", resume) : notice("danger", h.stale(message)));
		}
		schedule();
	};
	document.addEventListener("visibilitychange", refresh);
	schedule();
}

adminPage(async state => {
	const stale = el("div"),
		status = el("div"),
		controls = el("div", {class: "health-controls"});
	/** @param {Storage} storage @param {Api.Problems} list @param {import("./core.js").Session} modes */
	const show = (storage, list, modes) => {
		const parts = drawHealth(storage, list, modes);
		fill(status, parts[0]);
		// Replacing the controls would close an open menu and move the keyboard focus.
		if (!controls.querySelector("[open], :focus") && !document.querySelector("dialog")) fill(controls, parts[1]);
	};
	// In sequence, because the first request may have to elevate the session.
	show((await admin(STORAGE)).data, (await admin(PROBLEMS)).data, state);
	keepFresh(show, stale);
	return [stale, status, controls];
});
