// The list of delegations, shared by the pages of an organization, of one's own account and of the registry.
import {ago, el, emptyIfInvalid, icon, showDialog, t, table} from "./core.js";
import {pages} from "./organization";
import {texts} from "../text/delegation";

/** @typedef {typeof import("./core.js").api} Call */

const asked = new URLSearchParams(location.search);

/** Loads the page that the address names. @param {string} place a path below /api/v3 @param {Call} call */
export function loadDelegations(place, call) {
	const query = new URLSearchParams({per_page: "100"});
	for (const name of ["creator", "state", "page"]) {
		const value = asked.get(name)?.trim();
		if (value) query.set(name, value);
	}
	return call(`${place}/delegations?${query}`).catch(emptyIfInvalid);
}

function filters() {
	const form = el(
		"form",
		{role: "search", class: "tools"},
		el("input", {
			type: "search",
			name: "creator",
			value: asked.get("creator") ?? "",
			maxlength: "295",
			placeholder: texts.creatorLogin,
			"aria-label": texts.creatorLogin,
		}),
		el(
			"select",
			{name: "state", "aria-label": texts.state, change: () => form.submit()},
			Object.entries({"": texts.anyState, ...texts.states}).map(([value, text]) =>
				el("option", {value, selected: value === asked.get("state")}, text),
			),
		),
	);
	return form;
}

/** @param {Api.Delegation} one */
const label = one => `${texts.kinds[one.kind]}: ${one.subject ?? texts.allPackages}`;

/** @param {Api.Delegation} one @param {HTMLElement | false} box */
function row(one, box) {
	return el(
		"tr",
		{"data-row": true},
		el("td", null, box),
		el(
			"td",
			{class: "wide"},
			el("span", {class: "name"}, el("bdi", null, label(one))),
			el("span", {class: "about"}, el("bdi", null, one.kind === "remote" ? texts.remoteModes[one.detail ?? ""] : one.detail)),
		),
		el(
			"td",
			{"data-label": texts.creator},
			one.creator && el("a", {href: `?creator=${encodeURIComponent(one.creator.login)}`}, one.creator.login),
		),
		el("td", {class: one.state !== "active" && "soon"}, texts.states[one.state]),
		el("td", {class: "time", "data-label": texts.expires}, one.expires_at && ago(one.expires_at, "short")),
	);
}

/**
 * Returns the page's actions, followed by its content.
 * @param {string} place @param {{data: Api.Delegation[], last: number, invalid?: HTMLElement}} found
 * @param {boolean} mayChange @param {Call} call
 * @returns {any[]}
 */
export function drawDelegations(place, {data, last, invalid}, mayChange, call) {
	const selected = () => data.filter((_, i) => boxes[i].checked);
	const update = () => buttons.forEach(button => (button.disabled = selected().length === 0));
	const boxes = data.map(one => el("input", {type: "checkbox", "aria-label": label(one), change: update}));
	const all = el("input", {
		type: "checkbox",
		change: () => {
			for (const box of boxes) box.checked = all.checked;
			update();
		},
	});
	/** @param {"take-over" | "revoke"} action */
	const confirm = action =>
		showDialog(
			texts.confirm[action](selected().length),
			el("p", null, texts.effect[action]),
			texts.actions[action],
			() => call(`${place}/delegations/${action}`, {method: "POST", body: {ids: selected().map(one => one.id)}}),
			{danger: action === "revoke"},
		);
	const buttons = /** @type {const} */ (["take-over", "revoke"]).map(action =>
		el(
			"button",
			{type: "button", disabled: true, class: action === "revoke" && "danger", click: () => confirm(action)},
			texts.actions[action],
		),
	);
	return [
		null,
		el("p", {class: "quiet"}, texts.about),
		filters(),
		data.length > 0
			? table(
					["", t.accountPages.delegations, texts.creator, texts.state, [texts.expires, "time"]],
					data.map((one, i) => row(one, mayChange && boxes[i])),
				)
			: invalid ?? el("div", {class: "empty"}, icon("lock"), el("h2", null, texts.none)),
		mayChange && data.length > 0 && el("p", {class: "last line"}, el("label", null, all, t.chooseAll), buttons),
		pages(last),
	];
}
