// The audit log table with search and export, shared by the organization and administration pages.
import {accountAddress, ago, api, choice, el, filterIsPending, icon, list, pager, size, spellDuration, table, whileBusy} from "./core.js";
import {log} from "../text/audit";

const asked = new URLSearchParams(location.search);

/** @param {Record<string, string>} changes */
function address(changes) {
	const query = new URLSearchParams(changes);
	if (!("phrase" in changes) && asked.get("phrase")) query.set("phrase", asked.get("phrase") ?? "");
	return `${location.pathname}${query.size > 0 ? `?${query}` : ""}`;
}

/** The values for the braces in a sentence; IDs are replaced by names. @param {Api.AuditEntry} entry @returns {Record<string, any>} */
function valuesOf({action, data, names, org, user, package: name}) {
	/** @type {Record<string, any>} */
	const values = {...data, action, owner: org ?? user, team: data.slug};
	// The slug of a name beyond ASCII may be only a hash.
	if (/\P{ASCII}/u.test(names?.team ?? "")) values.team = names?.team;
	for (const key of ["account", "robot", "repository", "issuer", "from", "to"])
		if (typeof values[key] === "number") values[key] = names?.[key];
	if (typeof data.seconds === "number") values.seconds = spellDuration(data.seconds);
	for (const key of ["role", "visibility"]) values[key] = log.values[values[key]] ?? values[key];
	if (action === "group_mapping.set" && data.role === "admin") values.role = log.values.owner ?? "owner";
	name ??= action.startsWith("package.") ? values.name : null;
	values.package = name && [values.owner, name].filter(Boolean).join("/");
	values.target = action.startsWith("package.") ? values.package : values.owner;
	values.grantee = values.team ? log.team(values.team) : log.account(values.account ?? values.login ?? log.unknown);
	values.holder = values.repository ?? values.account ?? values.owner;
	values.digest = values.digest?.slice(0, 19);
	values.version = values.tags?.length > 0 ? values.tags : values.digest;
	return values;
}

/**
 * The key of a sentence is the action, or the part after the dot if several categories share it. A key with the
 * entry's variant takes precedence. For searches, audit_sentence() builds the same text in the database.
 * @param {Api.AuditEntry} entry
 */
function sentence(entry) {
	const {action} = entry,
		keys = [action, action.split(".")[1]].flatMap(key => [`${key}:${entry.variant}`, key]),
		template = keys.map(key => log.sentences[key]).find(Boolean) ?? log.other,
		values = valuesOf(entry);
	const bold = (/** @type {any} */ value) => el("strong", null, el("bdi", null, [value].flat().join(", ")));
	return [
		bold(entry.actor ?? (entry.actor_id === null ? log.itself : log.unknown)),
		" ",
		template.split(/[{}]/).map((text, at) => (at % 2 === 0 ? text : bold(values[text] ?? log.unknown))),
	];
}

/** The address of the object that a field names, if it has a page. @param {Api.AuditEntry} entry @param {string} key @param {string} name */
function pageOf({org, user}, key, name) {
	if (key === "package") return `${org ? `/orgs/${org}` : `/users/${user}`}/packages/container/package/${encodeURIComponent(name)}`;
	if (key === "team") return org && `/orgs/${org}/teams/${encodeURIComponent(name)}`;
	return ["owner", "account"].includes(key) && !name.includes("+") && accountAddress(name); // robots have no page
}

const VISIBILITIES = ["private", "internal", "public"];
const DURATIONS = [
	"delay", "interval", "max_age", "max_sign_in_age", "max_token_lifetime", "renewal_limit", "seconds", "sync_interval",
];

/** Converts the fields that are stored as numbers. @type {Record<string, (value: number) => string | string[]>} */
const NUMBERS = {
	size,
	warn_size: size,
	used_size: size,
	max_size: size,
	...Object.fromEntries(DURATIONS.map(key => [key, spellDuration])),
	base_role: role => ["none", "read", "triage", "write", "maintain", "admin"][role],
	creators: who => ["owner", "member"][who],
	default_visibility: visibility => VISIBILITIES[visibility],
	visibilities: bits => VISIBILITIES.filter((_, at) => bits & (1 << at)),
};

/** @param {any} value @param {string} [key] of its field @returns {string} */
function plainText(value, key = "") {
	if (typeof value === "number" && Object.hasOwn(NUMBERS, key)) return plainText(NUMBERS[key](value) ?? value);
	if (value === null || value?.length === 0) return log.none;
	if (Array.isArray(value)) return value.map(one => plainText(one)).join(", ");
	if (typeof value !== "object") return String(value);
	return `{${Object.entries(value).map(([name, inner]) => `${name}: ${plainText(inner, name)}`).join(", ")}}`;
}

/** The entry's objects and data as labels and values, with names for IDs and with previous values. @param {Api.AuditEntry} entry */
function dataFacts(entry) {
	const {before, slug, ...data} = entry.data,
		owner = entry.org ?? entry.user,
		changed = ["role", "visibility", "name"].find(key => key in data),
		/** @type {Record<string, any>} */
		previous = typeof before === "string" && changed ? {[changed]: before} : (before ?? {}),
		/** @type {Record<string, any>} */
		fields = {owner, package: owner && entry.package, ...data, ...entry.names, ...(slug ? {team: slug} : {}), .../** @type {object} */ (entry.workflow?.claims)};
	return Object.entries(fields).map(([key, value]) => {
		const old = previous[key],
			isChange = old !== undefined && old !== value,
			href = typeof value === "string" && pageOf(entry, key, value),
			text = el("bdi", null, plainText(value, key));
		if (!isChange && (value === null || value === undefined || value.length === 0)) return [];
		const label = log.fields[key] ?? key[0].toUpperCase() + key.slice(1).replaceAll("_", " ");
		return [label, [isChange && [el("bdi", null, plainText(old, key)), " → "], href ? el("a", {href}, text) : text]];
	});
}

/** @param {Api.AuditEntry} entry */
function details(entry) {
	const {actor, action, actor_ip, token_last_eight, workflow, request_id} = entry;
	const search = (/** @type {string} */ term, /** @type {string | null} */ value) =>
		value && el("a", {href: address({phrase: `${term}:${value}`})}, value);
	const facts = [
		...dataFacts(entry),
		[log.what, search("action", action)],
		[log.who, search("actor", actor)],
		[log.address, actor_ip],
		[log.token, search("token_last_eight", token_last_eight)],
		[entry.codespace ? log.codespace : log.workflow, workflow?.repository],
		[log.request, request_id],
	];
	return el("dl", {class: "config"}, facts.map(([name, value]) => value && [el("dt", null, name), el("dd", null, value)]));
}

/** @param {Api.AuditEntry} entry */
function row(entry) {
	const toggle = (/** @type {any} */ {target}) => target.children.length === 1 && target.append(details(entry));
	return el(
		"tr",
		null,
		el("td", {class: "time"}, ago(new Date(entry.created_at).toISOString(), "short")),
		el("td", {class: "wide"}, el("details", {toggle}, el("summary", null, sentence(entry)))),
	);
}

/**
 * Exports the matching events as JSON lines, which the browser streams into a file. A small request comes first,
 * because a failed download shows no error message.
 * @param {string} path @param {string} phrase
 */
async function download(path, phrase) {
	const query = new URLSearchParams(phrase && {phrase});
	await api(`${path}?per_page=1&${query}`);
	el("a", {href: `/api/v3/${path}?format=ndjson&${query}`, download: "audit-log.ndjson"}).click();
}

/**
 * Menus that each replace one term of the phrase.
 * @param {string} phrase @param {Api.AuditEntry[]} entries whose actors are offered @param {boolean} site the log of the whole registry
 */
function filters(phrase, entries, site) {
	/** @type {string[]} */
	const terms = phrase.match(/(?:[^\s"]|"[^"]*"?)+/g) ?? [];
	/** @param {string} label @param {string} prefix of the term @param {string[][]} choices values and texts; the first is no term */
	const menu = (label, prefix, choices) => {
		const current = terms.find(term => term.startsWith(prefix)),
			value = current?.slice(prefix.length) ?? "",
			all = new Map(choices.map(([one, text = one]) => [one, text]));
		if (!all.has(value)) all.set(value, value);
		return choice(label, [...all], value, chosen => {
			const changed = [...terms.filter(term => term !== current), ...(chosen ? [prefix + chosen] : [])];
			location.assign(address({phrase: changed.join(" ")}));
		});
	};
	const actors = entries.flatMap(entry => entry.actor ?? []).toSorted(),
		since = (/** @type {number} */ days) => `>=${new Date(Date.now() - days * 86400000).toISOString().slice(0, 10)}`;
	return el(
		"div",
		{class: "filters"},
		menu(log.who, "actor:", [["", log.anyActor], ...actors.map(actor => [actor])]),
		menu(log.category, "action:", [["", log.anyCategory], ...Object.entries({...log.categories, ...(site && log.siteCategories)})]),
		menu(log.when, "created:", [["", log.anyTime], [since(0), log.today], ...[7, 30, 90].map(days => [since(days), log.lastDays(days)])]),
		menu(log.pushes, "-action:", [["", log.withPushes], ["manifest.push", log.withoutPushes]]),
	);
}

/**
 * The audit log page. Its search phrase and cursor are in the URL.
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
		{type: "button", click: () => filterIsPending() || whileBusy(all, () => download(path, phrase))},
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
					placeholder: log.find,
					value: phrase,
				}),
			),
			all,
		),
		filters(phrase, data, path.startsWith("admin/")),
		el(
			"p",
			{class: wrong === "" ? "quiet" : "wrong", role: wrong === "" ? null : "alert"},
			wrong || log.terms,
		),
		data.length > 0 &&
			table([log.when, log.event], data.map(row), {class: "rows log"}),
		data.length === 0 && wrong === "" && el("p", {class: "lead"}, next === null ? log.nothing : log.nothingYet),
		pager(asked.get("after") ? address({}) : null, next && address({after: decodeURIComponent(next)})),
	];
}
