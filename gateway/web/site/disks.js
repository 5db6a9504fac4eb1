// The table of storage daemons, and the dialogs that admit, drain, mark out and remove them.
import {a, admin, changeMenu} from "./admin";
import {ago, badge, el, fill, progressBar, showDialog, size, t, table} from "./core.js";
import {h} from "../text/health";

/** @typedef {keyof typeof h.changes} Change */

/**
 * The actions on a disk, and the states in which they apply.
 * @type {[name: Change, body: object, fits: (node: Api.StorageNode) => boolean, danger?: boolean][]}
 */
const CHANGES = [
	["admit", {state: "active"}, ({state}) => state === "waiting"],
	["keep", {state: "active"}, ({state}) => state === "draining" || state === "out"],
	["drain", {state: "draining"}, ({state, heard}) => state === "active" && heard],
	["out", {state: "out"}, ({state, heard}) => state !== "out" && !heard, true],
	["remove", {remove: true}, ({state, heard, remove}) => !remove && (state === "out" || heard), true],
];

/**
 * Asks for confirmation, showing what the change would copy or why it is not possible.
 * @param {Api.StorageNode} node @param {typeof CHANGES[0]} change
 */
function confirmStateChange({name}, [word, body, , danger]) {
	const words = h.changes[word],
		path = `manage/v1/storage/nodes/${encodeURIComponent(name)}`,
		joins = word === "admit", // its size is known when it has joined, and what it gets follows from that
		plan = el("p", {role: "status"}, !joins && h.planning);
	showDialog(words.question(name), [el("p", null, words.why), plan], words.name, () => admin(path, {method: "PATCH", body}), {
		danger,
	});
	if (joins) return;
	admin(`${path}?dry_run=true`, {method: "PATCH", body}).then(
		({data}) => fill(plan, data.bytes > 0 ? h.wouldCopy(size(data.bytes)) : h.nothingToCopy),
		error => {
			plan.className = "wrong";
			fill(plan, error.message);
			plan.closest("dialog").querySelector("[type=submit]").disabled = true;
		},
	);
}

/** @param {Api.StorageNode} node */
function nodeMenu(node) {
	return changeMenu(
		node.name,
		CHANGES.filter(([, , fits]) => fits(node)).map(change =>
			el("button", {type: "button", click: () => confirmStateChange(node, change)}, h.changes[change[0]].name),
		),
	);
}

/** @param {Api.StorageNode} node @param {boolean} known whether a keeper records the heartbeats */
function nodeRow(node, known) {
	// Rounded down, like the API's value for the fullest disk.
	const percent = node.bytes > 0 ? Math.floor((100 * node.used_bytes) / node.bytes) : 0;
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			el("span", {class: "name"}, el("bdi", null, node.name)),
			node.host && node.host !== node.zone && el("span", {class: "about"}, el("bdi", null, node.host)),
			node.state !== "active" &&
				el(
					"span",
					{class: "about"},
					node.remove ? h.leaves : h.states[/** @type {keyof typeof h.states} */ (node.state)],
				),
		),
		el(
			"td",
			{class: node.disk_error ? "wraps" : null},
			known && node.disk_error
				? [badge(h.diskFailing, "danger", "warning"), el("div", {class: "disk-error"}, el("bdi", null, node.disk_error))]
				: known && node.heard
					? badge(h.answers, "good", "done")
					: badge(known ? h.unreachable : h.unknown, "warning", "warning"),
			known && !node.heard && el("span", {class: "about"}, h.silentSince, ago(new Date(Date.now() - node.silent_seconds * 1000).toISOString(), "short", t.underMinuteAgo)),
		),
		el("td", {"data-label": h.zone}, el("bdi", null, node.zone)),
		el(
			"td",
			{"data-label": h.used},
			progressBar(`${node.name}: ${percent}%`, percent, 100, percent >= 90 ? "warning" : ""),
			` ${h.usedOf(`${percent}%`, size(node.bytes))}`,
		),
		el("td", {class: "number", "data-label": h.share}, `${Math.round((100 * node.places) / 16384)}%`),
		el("td", {class: "act"}, nodeMenu(node)),
	);
}

/** @param {Api.StorageNode[]} nodes @param {boolean} known */
export function nodeTable(nodes, known) {
	return table(
		[
			t.name,
			a.state,
			h.zone,
			h.used,
			el("th", {scope: "col", class: "number", title: h.shareWhy}, h.share),
			"",
		],
		nodes.map(node => nodeRow(node, known)),
	);
}
