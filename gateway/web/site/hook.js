// The webhook list, delivery log and edit form, shared by all webhook pages.
import {
	ago, api, badge, changeDialog, choice, count, el, emptyIfInvalid, icon, pager, redrawSoon, session, showDialog,
	showToast, t, table, whileBusy,
} from "./core.js";
import {texts} from "../text/hook";

/** @typedef {{id: number, active: boolean, disabled: boolean, events: string[], config: Record<string, string>}} Hook */
/** @typedef {typeof api} Call the function that sends API requests */

const asked = new URLSearchParams(location.search),
	chosen = asked.get("hook");

/** The log's filters and cursor in the URL, with some replaced. @param {Record<string, string>} changes */
function logQuery(changes) {
	const values = ["status", "event", "guid", "after"].map(name => [name, changes[name] ?? asked.get(name) ?? ""]);
	return new URLSearchParams(values.filter(([, value]) => value !== ""));
}

/** The log's first page, unless `changes` has a cursor. @param {Record<string, string>} changes */
const logAddress = changes => `?${new URLSearchParams([["hook", chosen ?? ""], ...logQuery({after: "", ...changes})])}`;

/**
 * Loads all webhooks of an owner (a path below /api/v3), or the one that the URL names.
 * @param {string} place @param {Call} [call]
 */
export async function loadHooks(place, call = api) {
	if (chosen === null) {
		const withResult = async (/** @type {Hook} */ hook) => {
			const found = await call(`${place}/hooks/${hook.id}/deliveries?after=&per_page=10`).catch(async error => {
				if (![403, 404].includes(error.status) || !(await session).user?.auditor) throw error;
			});
			if (!found) return {...hook, closed: true};
			/** @type {Api.HookDelivery[]} */
			const recent = found.data;
			// A message that has waited is sent after newer ones.
			recent.sort((one, other) => other.delivered_at.localeCompare(one.delivered_at));
			return {...hook, last: recent.find(one => one.status !== "pending") ?? recent[0]};
		};
		return {hooks: await Promise.all((await call(`${place}/hooks?per_page=100`)).data.map(withResult))};
	}
	const own = `${place}/hooks/${encodeURIComponent(chosen)}`;
	const log = call(`${own}/deliveries?per_page=50&${logQuery({})}`).catch(emptyIfInvalid),
		[hook, told] = await Promise.all([call(own), log]);
	return {hook: hook.data, told};
}

const EVENTS = {package: texts.published, package_change: texts.changed, quota: texts.quota, vulnerability: texts.vulnerability, problem: texts.problem};

/** @param {string[]} events @param {string} event */
function subscribes(events, event) {
	return events.some(one => one.endsWith(event) || (one === "*" && event !== "problem"));
}

/** Whether this is a chat format or the heartbeat. @param {string} format */
function isService(format) {
	return !["github", "harbor"].includes(format);
}

/** @param {Hook} hook */
function describeEvents({events, config}) {
	if (config.format === "heartbeat") return texts.formats.heartbeat;
	return Object.entries(EVENTS).flatMap(([event, text]) => (subscribes(events, event) ? text : [])).join(", ");
}

/** @param {string} id @param {[string, string | undefined][]} options @param {string} [current] */
function select(id, options, current) {
	return el("select", {id}, options.map(([value, text]) => el("option", {value, selected: value === current}, text)));
}

/** @param {string} text @param {boolean} checked */
function box(text, checked) {
	const input = el("input", {type: "checkbox", checked});
	return {input, label: el("label", null, input, text)};
}

/**
 * The dialog that creates a webhook or edits `old`.
 * @param {string} place @param {Hook | null} old @param {Call} call
 */
function edit(place, old, call) {
	const url = el("input", {
			id: "url",
			type: "url",
			required: true,
			maxlength: "2048",
			placeholder: "https://flux.example.org/hook/1",
			value: old?.config.url ?? "",
		}),
		secret = el("input", {
			id: "secret",
			type: "password",
			autocomplete: "new-password",
			maxlength: "255",
			placeholder: old?.config.secret ? texts.secretStays : "",
		}),
		formats = Object.entries(texts.formats).filter(([value]) => value !== "heartbeat" || place === "admin"),
		format = select("format", formats, old?.config.format),
		language = select("message-language", [["en", "English"], ["zh", "中文"]], old ? old.config.language : document.documentElement.lang.slice(0, 2));
	for (const field of old?.config.secret ? [url, format] : [])
		field.addEventListener("input", () => {
			const kept = url.value.trim() === old?.config.url && format.value === old?.config.format;
			Object.assign(secret, {placeholder: kept ? texts.secretStays : texts.secretDropped});
		});
	const all = old?.events.includes("*") ?? false,
		events = Object.entries(EVENTS)
			.filter(([event]) => event !== "problem" || !place.includes("/packages/container/"))
			.map(([event, text]) => ({event, ...box(text, subscribes(old?.events ?? ["package"], event))})),
		active = box(texts.active, old?.active ?? true),
		insecure = box(texts.insecure, old?.config.insecure_ssl === "1");
	const older = old?.events.includes("registry_package") && !all,
		formatHint = el("span", {class: "quiet"}),
		languageField = el("div", {class: "field"}, el("label", {for: "message-language"}, texts.language), language),
		secretField = el("div", {class: "field"}, el("label", {for: "secret"}, texts.secret), secret, el("span", {class: "quiet"}, texts.secretWhy)),
		eventsField = el("fieldset", null, el("legend", null, texts.events), events.map(one => one.label));
	// The default of a new webhook follows its format, until the user changes that checkbox.
	let problem = old ? undefined : events.find(one => one.event === "problem")?.input;
	problem?.addEventListener("input", () => (problem = undefined));
	const showFields = () => {
		if (problem) problem.checked = isService(format.value);
		eventsField.hidden = format.value === "heartbeat";
		languageField.hidden = eventsField.hidden || !isService(format.value);
		secretField.hidden = isService(format.value) && !["feishu", "dingtalk"].includes(format.value);
		formatHint.textContent = eventsField.hidden ? texts.heartbeatWhy : languageField.hidden ? "" : texts.chatWhy;
	};
	format.addEventListener("input", showFields);
	showFields();
	return showDialog(
		old ? texts.change : texts.add,
		[
			el("div", {class: "field"}, el("label", {for: "url"}, texts.url), url),
			el("div", {class: "field"}, el("label", {for: "format"}, texts.format), format, formatHint),
			languageField,
			secretField,
			eventsField,
			insecure.label,
			active.label,
		],
		t.save,
		() =>
			call(old ? `${place}/hooks/${old.id}` : `${place}/hooks`, {
				method: old ? "PATCH" : "POST",
				body: {
					active: active.input.checked,
					events: eventsField.hidden
						? undefined
						: events.filter(one => one.input.checked).map(({event}) => (older && event === "package" ? "registry_package" : event)),
					config: {
						url: url.value.trim(),
						content_type: old?.config.content_type ?? "json",
						insecure_ssl: insecure.input.checked ? "1" : "0",
						format: format.value,
						...(!languageField.hidden && {language: language.value}),
						...(secret.value !== "" && {secret: secret.value}),
					},
				},
			}),
	);
}

/** @param {Api.HookDelivery} delivery */
function result({status, status_code: code}) {
	if (status === "pending") return badge(texts.waits);
	if (status === "not sent") return badge(texts.notSent, "danger", "warning");
	return status === "OK" ? badge(`${code} OK`, "good", "done") : badge(code === 0 ? texts.noResponse : `HTTP ${code}`, "danger", "warning");
}

/** Why a delivery failed. @param {Api.HookDelivery} [delivery] */
function reason(delivery) {
	return delivery?.error && el("p", {class: "reason"}, el("bdi", null, delivery.error));
}

/**
 * When a failed delivery is retried. The page follows the attempts that are due.
 * @param {Api.HookDelivery} delivery @param {Hook} hook
 */
function nextAttempt({status, event, redelivery, next_attempt_at: next}, {active, disabled}) {
	if (next === null) return null;
	if (disabled || !(active || redelivery || event === "ping")) return el("span", {class: "detail"}, texts.paused);
	redrawSoon();
	const time = ago(new Date(Math.max(Date.parse(next), Date.now())).toISOString(), "long", texts.withinMinute);
	return status !== "pending" && el("span", {class: "detail"}, texts.nextRetry, time);
}

/** @param {Hook & {last?: Api.HookDelivery, closed?: true}} hook `closed`: an auditor cannot open it */
function row(hook) {
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			el(hook.closed ? "span" : "a", {class: "name", href: !hook.closed && `?hook=${hook.id}`}, el("bdi", null, hook.config.url)),
			el("span", {class: "about"}, describeEvents(hook)),
			reason(hook.last),
		),
		el("td", null, hook.last && [result(hook.last), " ", ago(hook.last.delivered_at, "short"), nextAttempt(hook.last, hook)]),
		el("td", null, !hook.active && el("span", {class: "soon"}, hook.disabled ? texts.disabled : texts.off)),
	);
}

/**
 * Shows a delivery's request and response, with a button that redelivers it.
 * @param {string} path @param {Required<Api.HookDelivery> & {response: {payload: string}}} message in full
 * @param {Call} call
 */
function showDelivery(path, message, call) {
	const part = (/** @type {string} */ title, /** @type {string} */ text) =>
		text !== "" && el("div", null, el("h3", null, title), el("pre", {tabindex: "0"}, text));
	const attempts = {status: "", event: "", guid: message.guid};
	showDialog(
		`${message.event} · ${message.status}`,
		[
			el("p", null, el("code", null, message.guid), " ", el("a", {href: logAddress(attempts)}, texts.allAttempts)),
			part(texts.answer, message.response.payload),
			part(texts.sent, JSON.stringify(message.request.payload, null, 2)),
		],
		texts.again,
		() => call(`${path}/attempts`, {method: "POST"}),
	);
}

/** @param {string} own @param {Hook} hook @param {Api.HookDelivery} message @param {Call} call */
function deliveryRow(own, hook, message, call) {
	const path = `${own}/deliveries/${message.id}`;
	const open = el(
		"button",
		{
			type: "button",
			click: () =>
				whileBusy(open, () => call(path)).then(
					found => found && showDelivery(path, found.data, call),
					error => showToast(error.message),
				),
		},
		texts.open,
	);
	return el(
		"tr",
		null,
		el("td", {class: "time"}, ago(message.delivered_at, "short")),
		el(
			"td",
			null,
			message.action === "published" ? message.event : (message.action ?? message.event),
			message.redelivery && [" ", badge(texts.redelivery)],
			message.attempts > 1 && [" ", badge(texts.attempt(message.attempts))],
		),
		el("td", {class: "wide"}, el("bdi", null, [message.package, message.tag].filter(Boolean).join(":")), reason(message)),
		el("td", null, result(message), nextAttempt(message, hook)),
		el("td", {class: "number"}, message.status !== "pending" && `${count(Math.round(message.duration * 1000))}\u00a0ms`),
		el("td", {class: "act"}, open),
	);
}

function logFilters() {
	/** @param {string} name @param {string} label @param {[string, string][]} choices */
	const menu = (name, label, choices) =>
		choice(label, choices, asked.get(name) ?? "", value => location.assign(logAddress({[name]: value})));
	const events = [...Object.keys(EVENTS), "registry_package", "ping"];
	return el(
		"div",
		{class: "filters"},
		menu("status", texts.result, [["", texts.anyResult], ...Object.entries(texts.results)]),
		menu("event", texts.event, [["", texts.anyEvent], ...events.map(one => /** @type {[string, string]} */ ([one, one]))]),
		asked.has("guid") && [el("code", null, asked.get("guid")), el("a", {href: logAddress({guid: ""})}, texts.allMessages)],
	);
}

/**
 * @param {string} place @param {Hook} hook @param {boolean} mayChange @param {Call} call
 * @param {{data: Api.HookDelivery[], next: string | null, invalid?: HTMLElement}} told
 */
function hookDetails(place, hook, told, mayChange, call) {
	const own = `${place}/hooks/${hook.id}`;
	redrawSoon(); // events can arrive at any time
	const ping = el(
		"button",
		{
			type: "button",
			click: () => whileBusy(ping, () => call(`${own}/pings`, {method: "POST"})),
		},
		texts.ping,
	);
	const remove = () =>
		changeDialog(texts.deleteTitle, el("p", null, el("bdi", null, hook.config.url)), texts.delete, {method: "DELETE", path: own}, {call})
			.then(() => location.assign(location.pathname));
	return [
		mayChange &&
			el("button", {type: "button", click: () => edit(place, hook, call)}, texts.change),
		el("p", {class: "lead"}, el("bdi", null, hook.config.url)),
		el("p", {class: "quiet"}, describeEvents(hook), !hook.active && ` · ${hook.disabled ? texts.disabled : texts.off}`),
		hook.disabled && el("p", null, texts.disabledWhy),
		logFilters(),
		told.data.length > 0
			? table(
					[texts.when, texts.event, texts.subject, texts.answer, [texts.duration, "number"], ""],
					told.data.map(message => deliveryRow(own, hook, message, call)),
				)
			: (told.invalid ?? el("p", {class: "quiet"}, logQuery({}).size > 0 ? texts.noMatch : texts.nothingTold)),
		pager(asked.has("after") ? logAddress({}) : null, told.next && logAddress({after: told.next})),
		mayChange &&
			el(
				"p",
				{class: "last line"},
				hook.config.format !== "harbor" && ping,
				el("button", {type: "button", class: "danger", click: remove}, texts.delete),
			),
	];
}

/** The action of the page, and its content. @param {string} place @param {any} found @param {boolean} mayChange @param {Call} [call] @returns {any[]} */
export function drawHooks(place, {hooks, hook, told}, mayChange, call = api) {
	if (hook) return hookDetails(place, hook, told, mayChange, call);
	const add = () => edit(place, null, call).then(({data}) => location.assign(`?hook=${data.id}`));
	return [
		mayChange && el("button", {type: "button", class: "main", click: add}, texts.add),
		hooks.length > 0
			? table([texts.url, hooks[0].closed ? "" : texts.lastDelivery, ""], hooks.map(row))
			: el("div", {class: "empty"}, icon("open"), el("h2", null, texts.none), el("p", null, texts.noneWhy)),
	];
}
