// Token management, shared by users and robots: the token table, the creation form, and the one-time display of a new
// token.
import {clientChoice, clientSetup, loginCommand} from "./commands";
import {
	ago, api, badge, command, copyButton, el, fieldError, fill, icon, keep, onSubmit, showDialog, showInfo, showToast,
	splitList, t, table,
} from "./core.js";

/**
 * The holder of tokens: their `path` in the API, the username for docker, and the scopes other than package scopes.
 * @typedef {{path: string, login: string, others: string[]}} Holder
 */

const DAY = 86400000;
/** @type {Record<string, string[]>} */
const RIGHTS = {
	pull: ["read:packages"],
	push: ["write:packages"],
	delete: ["write:packages", "delete:packages"],
};

/** @param {string[]} scopes */
function describeScopes(scopes) {
	const found = Object.entries(RIGHTS).find(
		([, all]) => all.length === scopes.length && all.every(scope => scopes.includes(scope)),
	);
	return found ? t.rights[found[0]] : scopes.length > 0 ? scopes.join(", ") : t.noScopes;
}

/** @param {Api.Token} token */
function expirationOf(token) {
	const due = token.sign_in_due_at;
	if (due && (token.expires_at === null || due < token.expires_at))
		return el("span", {class: "soon"}, t.signInDue, ago(due));
	if (token.expires_at === null) return t.endNever;
	if (Date.parse(token.expires_at) <= Date.now()) return [badge(t.tokenExpired, "danger"), " ", ago(token.expires_at)];
	const soon = new Date(token.expires_at).getTime() - Date.now() < 14 * DAY;
	return el("span", {class: soon ? "soon" : ""}, ago(token.expires_at));
}

/** @param {Api.Token} token */
function lastUseOf(token) {
	const since = new Date(token.last_used_at ?? token.created_at).getTime(),
		old = Date.now() - since > 90 * DAY;
	return el("span", {class: old ? "soon" : ""}, token.last_used_at === null ? t.never : ago(token.last_used_at));
}

/** @param {Api.TokenRevocation | null} result @param {"revoked" | "remaining"} list */
function derivedTokens(result, list) {
	if (!result?.[list].length) return null;
	const item = (/** @type {Api.DerivedToken} */ {login, note, token_last_eight}) =>
		el("li", null, `${login}: `, el("bdi", null, note || t.noNote), " ", el("code", null, `…${token_last_eight}`));
	return [
		el("p", null, `${t.derived[list]} (${result[`${list}_count`]})`),
		el("ul", {class: "scrolling", tabindex: "0"}, result[list].map(item)),
	];
}

/**
 * Shows the effect that the server computes, and revokes the token once the user confirms it.
 * @param {string} path @param {string} name
 */
async function revokeToken(path, name) {
	const {data: preview} = await api(`dry-run/${path}`, {method: "DELETE"}),
		keep = el("input", {type: "checkbox", id: "keep-derived"});
	const content = [
		el("p", null, t.revokeWhy(name)),
		derivedTokens(preview, "revoked"),
		preview?.revoked_count > 0 && el("label", null, keep, t.derived.keep),
		derivedTokens(preview, "remaining"),
	];
	const send = () => api(keep.checked ? `${path}?keep_derived=true` : path, {method: "DELETE"});
	/** @type {{data: Api.TokenRevocation | null}} */
	const {data} = await showDialog(t.revokeTitle, content, t.revoke, send, {danger: true});
	// The token may have created more while the dialog was open.
	if (data && JSON.stringify(data) !== JSON.stringify(preview))
		showInfo(t.revoked, [derivedTokens(data, "revoked"), derivedTokens(data, "remaining")]);
}

/** @param {Api.Token} token @param {Holder} holder @param {any} [more] shown below its name */
function tokenRow(token, holder, more) {
	const label = token.imported_username ?? `…${token.token_last_eight}`;
	const revoke = () =>
		revokeToken(`${holder.path}/${token.id}`, token.note || label).then(
			() => {
				document.querySelector(`.made:has([value$="${token.token_last_eight}"])`)?.remove();
				showToast(t.revoked);
			},
			error => showToast(error.message),
		);
	const places = token.limits.map(limit =>
		limit.package ? `${limit.namespace}/${limit.package}` : `${limit.namespace}/…`,
	);
	return el(
		"tr",
		{"data-row": true, "data-token": token.id},
		el(
			"td",
			{class: "wide"},
			el("span", {class: "name"}, el("bdi", null, token.note || t.noNote)),
			el("span", {class: "about"}, token.imported_username && t.importedSecret, el("code", null, label)),
			more,
		),
		el(
			"td",
			{class: "wraps"},
			describeScopes(token.scopes),
			places.length > 0 && el("span", {class: "about"}, t.onlyAt, places.join(", ")),
		),
		el("td", {class: "time", "data-label": t.end}, expirationOf(token)),
		el("td", {class: "time", "data-label": t.use}, lastUseOf(token)),
		el("td", {class: "act"}, el("button", {type: "button", click: revoke}, t.revoke)),
	);
}

/** @param {HTMLElement[]} rows of tokenRow() */
function tokenTable(rows) {
	return table([t.whatFor, t.may, [t.end, "time"], [t.use, "time"], ["", "act"]], rows);
}

/** @param {string} legend @param {string} name @param {[string, any][]} choices @param {string} now */
export function radioGroup(legend, name, choices, now) {
	return el(
		"fieldset",
		null,
		el("legend", null, legend),
		choices.map(([value, text]) =>
			el("label", null, el("input", {type: "radio", name, value, checked: value === now}), text),
		),
	);
}

/** acme/web or acme: what the token is limited to. @param {string} text */
function limitsOf(text) {
	return splitList(text.toLowerCase()).map(place => {
		const [namespace, ...name] = place.replace(/^([^/]+)\/\*?$/, "$1").split("/");
		return {namespace, package: name.length > 0 ? name.join("/") : null};
	});
}

/** @param {FormData} form */
export function tokenRequestOf(form) {
	const days = Number(form.get("ends")),
		date = String(form.get("date")),
		may = String(form.get("may"));
	const end = form.get("ends") === "date" ? new Date(`${date}T23:59:59`) : new Date(Date.now() + days * DAY);
	if (Number.isNaN(end.getTime()) && form.get("ends") !== "never") throw fieldError("date", t.chooseDate);
	if (end.getFullYear() > 9000) throw fieldError("date", t.dateTooLate);
	const limits = form.get("where") === "only" ? limitsOf(String(form.get("places"))) : [];
	if (form.get("where") === "only" && limits.length === 0) throw fieldError("places", t.choosePlaces);
	return {
		note: String(form.get("note")).trim(),
		scopes: may === "scopes" ? form.getAll("scope") : RIGHTS[may],
		expires_at: form.get("ends") === "never" ? null : end.toISOString().replace(/\.\d+/, ""),
		limits,
	};
}

/** Shows a new token, which is possible only once. @param {string} text @param {string} login @param {string} note */
export function revealToken(text, login, note) {
	let copied = false;
	const field = el("input", {
		readonly: true,
		value: text,
		class: "secret",
		"aria-label": t.newToken,
		copy: () => {
			copied = true;
		},
	});
	const leaving = (/** @type {BeforeUnloadEvent} */ event) => copied || !field.isConnected || event.preventDefault();
	addEventListener("beforeunload", leaving);
	setTimeout(() => field.select());
	return el(
		"section",
		{class: "made"},
		el("h2", null, icon("key"), t.tokenMade(note)),
		el("p", null, t.shownOnce),
		el(
			"div",
			{class: "command"},
			field,
			copyButton(text, t.copyToken, () => {
				copied = true;
			}),
		),
		el("p", {class: "quiet"}, t.thenLogIn),
		clientChoice(client => [clientSetup(client), command(loginCommand(client, login))]),
	);
}

/**
 * @param {Holder} holder @param {(token: Api.TokenWithText) => void} done
 * @param {URLSearchParams} [asked] the initial values
 */
function newToken({path, others}, done, asked = new URLSearchParams()) {
	const wanted = (asked.get("scopes") ?? "").split(/[\s,]+/).filter(Boolean);
	const right = Object.entries(RIGHTS).find(([, scopes]) => scopes.join() === wanted.join())?.[0];
	const wrong = el("p", {class: "wrong", role: "alert"}),
		button = el("button", {type: "submit", class: "main"}, t.makeIt);
	const sentence = el("p", {class: "sentence", "aria-live": "polite"});
	const date = el("input", {
		type: "date",
		name: "date",
		"data-field": "expires_at",
		"aria-label": t.end,
		input: () => {
			date.closest("fieldset").querySelector("[value=date]").checked = true;
		},
	});
	const places = el("input", {
		name: "places",
		"data-field": "limits",
		placeholder: "acme/web acme",
		"aria-label": t.where,
		spellcheck: "false",
		input: () => {
			places.closest("fieldset").querySelector("[value=only]").checked = true;
		},
	});
	const scopes = el(
		"div",
		{class: "scopes"},
		["read:packages", "write:packages", "delete:packages", ...others].map(scope =>
			el(
				"label",
				null,
				el("input", {type: "checkbox", name: "scope", value: scope, checked: wanted.includes(scope)}),
				el("code", null, scope),
			),
		),
	);
	const form = el(
		"form",
		{class: "questions box"},
		el(
			"div",
			{class: "field"},
			el("label", {for: "note"}, t.whatFor),
			el("input", {
				id: "note",
				name: "note",
				required: true,
				maxlength: "200",
				placeholder: t.noteLike,
				value: asked.get("description") ?? "",
			}),
		),
		radioGroup(
			t.may,
			"may",
			[
				["pull", t.rights.pull],
				["push", t.rights.push],
				["delete", t.rights.delete],
				["scopes", t.chooseScopes],
			],
			right ?? (wanted.length > 0 ? "scopes" : "push"),
		),
		scopes,
		radioGroup(
			t.end,
			"ends",
			[
				["90", t.days(90)],
				["365", t.oneYear],
				["date", [t.on, date]],
				["never", t.endNever],
			],
			"90",
		),
		radioGroup(
			t.where,
			"where",
			[
				["all", t.everywhere],
				["only", [t.only, places]],
			],
			"all",
		),
		sentence,
		wrong,
		button,
	);
	const describe = () => {
		const data = new FormData(form),
			may = String(data.get("may")),
			ends = String(data.get("ends"));
		scopes.hidden = may !== "scopes";
		fill(
			sentence,
			t.sentence(
				may === "scopes" ? data.getAll("scope").join(", ") || t.noScopes : t.rights[may],
				data.get("where") === "only" ? String(data.get("places") || "…") : t.everywhere,
				ends === "never"
					? t.endNever
					: ends === "date"
						? String(data.get("date") || "…")
						: t.days(Number(ends)),
			),
		);
	};
	form.addEventListener("input", describe);
	describe();
	const create = async () => done((await api(path, {method: "POST", body: tokenRequestOf(new FormData(form))})).data);
	return el("section", {class: "new"}, el("h2", null, t.newToken), onSubmit(form, wrong, create));
}

/**
 * Returns the button that creates a token, the container for its form, and the table of the holder's tokens.
 * @param {Holder} holder @param {Api.Token[]} tokens
 * @param {{empty: string, open?: boolean, asked?: URLSearchParams, more?: (token: Api.Token) => any}} options
 *   `open`: show the form immediately; `more`: the content below a token's name
 */
export function tokenManager(holder, tokens, {empty, open, asked, more}) {
	const draw = (/** @type {Api.Token} */ token) => tokenRow(token, holder, more?.(token));
	const place = keep("secrets", el("div")),
		rows = el("div", null, tokens.length > 0 ? tokenTable(tokens.map(draw)) : el("p", {class: "lead"}, empty));
	const shown = () => /** @type {HTMLElement} */ (document.getElementById(place.id)); // a redraw may have kept an earlier one
	const form = () =>
		newToken(holder, token => {
			fill(shown(), revealToken(token.token, holder.login, token.note));
			shown().scrollIntoView({block: "nearest"});
		}, asked);
	const click = () => {
		if (!shown().querySelector("form")) fill(shown(), form());
		shown().querySelector("input")?.focus();
	};
	const button = el("button", {type: "button", class: "main", click}, t.newToken);
	if (open) fill(place, form());
	return [button, place, rows];
}
