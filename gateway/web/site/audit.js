// The audit log table with search and export, shared by the organization and administration pages.
import {ago, api, el, icon, list, showToast, t, table, whileBusy} from "./core.js";

const asked = new URLSearchParams(location.search);

/** @param {Record<string, string>} changes */
function address(changes) {
	const query = new URLSearchParams(changes);
	if (!("phrase" in changes) && asked.get("phrase")) query.set("phrase", asked.get("phrase") ?? "");
	return `${location.pathname}${query.size > 0 ? `?${query}` : ""}`;
}

/** @param {unknown} value */
function textOf(value) {
	if (Array.isArray(value) && value.every(one => typeof one !== "object")) return value.join(" ");
	return typeof value === "object" ? JSON.stringify(value) : value;
}

/** tag 1.0, kind index: what the action was about, in one line. @param {Record<string, unknown>} data */
function details(data) {
	return Object.entries(data)
		.filter(([, value]) => value !== null && value !== "")
		.map(([key, value]) => `${key} ${textOf(value)}`)
		.join(", ");
}

/** @param {Api.AuditEntry} entry */
function row(entry) {
	const owner = entry.org ?? entry.user,
		place = owner && entry.package ? `${owner}/${entry.package.replace(`${owner}/`, "")}` : owner;
	const text = details(entry.data),
		by = entry.workflow?.repository ?? (entry.token_last_eight && `…${entry.token_last_eight}`);
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "time"}, ago(new Date(entry.created_at).toISOString(), "short")),
		el(
			"td",
			null,
			entry.actor === null
				? el("span", {class: "quiet"}, log.itself)
				: el("a", {class: "name", href: address({phrase: `actor:${entry.actor}`})}, entry.actor),
		),
		el("td", {class: "quiet"}, [entry.actor_ip, by].filter(Boolean).join(" ")),
		el(
			"td",
			null,
			el("a", {href: address({phrase: `action:${entry.action}`})}, el("code", null, entry.action)),
		),
		el(
			"td",
			{class: "wide"},
			el(
				"span",
				{class: "about", title: text},
				place && el("bdi", {class: "place"}, place),
				el("bdi", null, text),
			),
		),
	);
}

/**
 * What fits as JSON lines, for other systems. The browser writes it into a file while it comes, however long it is; first it
 * is asked whether it comes, since a download does not say why not.
 * @param {string} path @param {string} phrase
 */
async function download(path, phrase) {
	const query = new URLSearchParams(phrase && {phrase});
	await api(`${path}?per_page=1&${query}`);
	el("a", {href: `/api/v3/${path}?format=ndjson&${query}`, download: "audit-log.ndjson"}).click();
}

/**
 * The page: its search phrase and its place stand in the address.
 * @param {string} path of the log in the API: orgs/ORG/audit-log
 */
export async function auditLog(path) {
	const phrase = asked.get("phrase") ?? "";
	const query = new URLSearchParams({after: asked.get("after") ?? "", per_page: "50", ...(phrase && {phrase})});
	let data = /** @type {Api.AuditEntry[]} */ ([]),
		next = /** @type {string | null} */ (null),
		wrong = "";
	try {
		({data, next} = await list(`${path}?${query}`, 50));
	} catch (error) {
		if (/** @type {import("./core.js").ApiError} */ (error).status !== 422) throw error;
		wrong = /** @type {Error} */ (error).message;
	}
	const all = el(
		"button",
		{type: "button", click: () => whileBusy(all, () => download(path, phrase)).catch(error => showToast(error.message))},
		icon("down"),
		phrase === "" ? log.download : log.downloadFound,
	);
	return [
		el(
			"div",
			{class: "tools"},
			el(
				"form",
				{class: "find phrase"},
				el("input", {
					type: "search",
					name: "phrase",
					maxlength: "1024",
					"aria-label": log.find,
					placeholder: "actor:ada action:package created:>=2026-01-01",
					value: phrase,
				}),
			),
			all,
		),
		el(
			"p",
			{class: wrong === "" ? "quiet" : "wrong", role: wrong === "" ? null : "alert"},
			wrong || log.terms,
		),
		data.length > 0 &&
			table([log.when, log.who, log.from, log.what, log.where], data.map(row), {class: "rows log"}),
		data.length === 0 && wrong === "" && el("p", {class: "lead"}, log.nothing),
		(next !== null || asked.get("after")) &&
			el(
				"nav",
				{class: "pages", "aria-label": t.pages},
				asked.get("after") && el("a", {href: address({})}, t.newest),
				next !== null && el("a", {rel: "next", href: address({after: decodeURIComponent(next)})}, t.older),
			),
	];
}
