// Helpers for all pages: DOM construction, API requests, the clipboard, tables, and time and size formatting.
// It also exports the other shared modules and the shared texts (t), so that pages import only this file.
import {readableError, showDialog, textWithPlace} from "./forms";
import {live} from "./frame";
import {redraw} from "./redraw";
import {t} from "../text/core";

export * from "./components";
export * from "./forms";
export * from "./frame";
export * from "./redraw";
export {t};

/** @typedef {any} Child an element, a text or a list of them; null, undefined and false are skipped */
/** @typedef {{expires_at: string | null, needs_password: boolean, auth_time_missing?: true}} Elevation */
/** @typedef {{login: string, id: number, site_admin: boolean, auditor?: true, elevation: Elevation | null}} Person */
/** @typedef {{message_code?: string, message_params?: Record<string, string>}} Coded */
/** @typedef {Coded & {field?: string, code: string, message?: string, text?: string}} FieldError */
/** @typedef {{status: number, data: any, links: string, next: string | null, last: number, role: string | null, counts: string}} Answer */
/** @typedef {{user: Person | null, organizations: string[], owned_organizations: string[], sign_on_needed: string[], read_only: string | null, maintenance: string | null,
 *   read_only_reason?: Coded,
 *   sign_in: {password: boolean, directories: {issuer: string | null}[], issuers: {name: string, issuer: string, url: string, github?: true}[]}}} Session */

// Elements. Strings always become text nodes; nothing here parses HTML.

/**
 * el("a", {href: "/", class: "name"}, "text", el(…)): listeners are functions, false and null leave an attribute out.
 * @param {string} name
 * @param {Record<string, any> | null} [attributes]
 * @param {...(Child | Child[])} children
 * @returns {any}
 */
export function el(name, attributes, ...children) {
	const made = document.createElement(name);
	for (const [key, value] of Object.entries(attributes ?? {})) {
		if (typeof value === "function") made.addEventListener(key, value);
		else if (value !== false && value !== null && value !== undefined)
			made.setAttribute(key, value === true ? "" : value);
	}
	if (made instanceof HTMLFormElement) made.noValidate = true; // see checkFields()
	made.append(...toNodes(children));
	return made;
}

/** @param {(Child | Child[])[]} children @returns {(Node | string)[]} */
function toNodes(children) {
	return /** @type {any[]} */ (children)
		.flat(Infinity)
		.filter(child => child !== null && child !== undefined && child !== false)
		.map(child => (child instanceof Node ? child : String(child)));
}

/**
 * A table. A heading is a text, "" for none, or a text with the class of its cell, or a cell.
 * @param {(string | string[] | HTMLElement | false)[]} headings @param {Child[]} rows @param {Record<string, any>} [attributes]
 */
export function table(headings, rows, attributes) {
	const cells = headings.map(heading => {
		if (heading === false || heading instanceof HTMLElement) return heading;
		const [text, style] = [heading].flat();
		return text === "" ? el("td", {class: style}) : el("th", {scope: "col", class: style}, text);
	});
	return el("table", {class: "rows", ...attributes}, el("thead", null, el("tr", null, cells)), el("tbody", null, rows));
}

/** Replaces an element's children. @param {Element} place @param {...(Child | Child[])} children */
export function fill(place, ...children) {
	place.replaceChildren(...toNodes(children));
}

const ICONS = {
	box: "M8 1.5l5.8 3.2v6.6L8 14.5l-5.8-3.2V4.7zM2.4 4.8L8 8l5.6-3.2M8 8v6.3",
	copy: "M5.5 5.5h8v8h-8zM3 10.5h-.5v-8h8V3",
	done: "M3 8.5l3.2 3.2L13 4.8",
	down: "M4 6.2l4 4 4-4",
	find: "M7 11.5a4.5 4.5 0 100-9 4.5 4.5 0 000 9zM10.3 10.3l3.7 3.7",
	lock: "M3.5 7.5h9v6h-9zM5.5 7.5V5a2.5 2.5 0 015 0v2.5",
	open: "M8 14.3a6.3 6.3 0 100-12.6 6.3 6.3 0 000 12.6zM1.9 8h12.2M8 1.8c-3.6 3.5-3.6 8.9 0 12.4M8 1.8c3.6 3.5 3.6 8.9 0 12.4",
	tag: "M2.5 2.5h5l6 6-5 5-6-6zM5.3 5.3v.1",
	key: "M5.5 10.5a3 3 0 110-6 3 3 0 010 6zM8.2 8.5h6V11M11.5 8.5v2",
	close: "M4 4l8 8M12 4l-8 8",
	book: "M8 4c-1.4-1.2-3.6-1.5-6-1.3v9.5c2.4-.2 4.6.1 6 1.3 1.4-1.2 3.6-1.5 6-1.3V2.7c-2.4-.2-4.6.1-6 1.3zv9.5",
	clock: "M8 14.3A6.3 6.3 0 108 1.7a6.3 6.3 0 000 12.6zM8 4.5V8l2.5 1.5",
	download: "M8 2v8M4.8 7L8 10.2 11.2 7M2.5 13.5h11",
	file: "M3.5 1.8h5.7l3.3 3.3v9.1h-9zM9 2v3.3h3.3",
	folder: "M1.8 3h4.4l1.5 2h6.5v8H1.8z",
	helm: "M8 12.5a4.5 4.5 0 100-9 4.5 4.5 0 000 9zM8 1v14M2 4.5l12 7M2 11.5l12-7",
	hook: "M9 1.5L3 9h4.5L7 14.5 13 7H8.5z",
	info: "M8 14.3A6.3 6.3 0 108 1.7a6.3 6.3 0 000 12.6zM8 7.5V11M8 5v.1",
	layers: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
	link: "M7 4.5l1.3-1.3a3.1 3.1 0 014.5 4.5L11.5 9M9 11.5l-1.3 1.3a3.1 3.1 0 01-4.5-4.5L4.5 7M6 10l4-4",
	list: "M5.5 4h8M5.5 8h8M5.5 12h8M2.5 4v.1M2.5 8v.1M2.5 12v.1",
	settings: "M2 4.5h12M2 11.5h12M5.5 2.5v4M10.5 9.5v4",
	shield: "M8 1.7l5.3 1.8v4c0 3.3-2.2 5.6-5.3 6.8-3.1-1.2-5.3-3.5-5.3-6.8v-4zM5.7 7.8l1.7 1.7 3-3.2",
	warning: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1",
	people: "M6 7.5a2.5 2.5 0 100-5 2.5 2.5 0 000 5zM1.5 13.5c0-2.5 2-4 4.5-4s4.5 1.5 4.5 4M10 3a2.3 2.3 0 11.8 4.4M12 9.8c1.6.4 2.5 1.7 2.5 3.7",
};

/** @typedef {keyof typeof ICONS} Icon */

/** @param {Icon} name */
export function icon(name) {
	const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
	const path = document.createElementNS("http://www.w3.org/2000/svg", "path");
	svg.setAttribute("viewBox", "0 0 16 16");
	svg.setAttribute("aria-hidden", "true");
	path.setAttribute("d", ICONS[name]);
	svg.append(path);
	return svg;
}

// Formatting of numbers and times

export const language = document.documentElement.lang;

/** @param {number} value */
export function count(value) {
	return value.toLocaleString(language);
}

/** 84 MB: decimal, three digits at most. @param {number} bytes */
export function size(bytes) {
	const units = ["B", "kB", "MB", "GB", "TB", "PB"];
	let unit = 0;
	while (bytes >= 999.5 && unit < units.length - 1) {
		bytes /= 1000;
		unit++;
	}
	return `${bytes.toLocaleString(language, {maximumSignificantDigits: 3})}\u00a0${units[unit]}`;
}

/** @type {[Intl.RelativeTimeFormatUnit, number][]} */
const SPANS = [
	["year", 31557600],
	["month", 2629800],
	["day", 86400],
	["hour", 3600],
	["minute", 60],
];

/**
 * 3 hours ago, with the exact time in its title.
 * @param {string} text @param {"short" | "long"} [style] @param {string} [recent] the text for the last minute
 */
export function ago(text, style = "long", recent = t.now) {
	const time = new Date(text),
		seconds = (time.getTime() - Date.now()) / 1000;
	const words = new Intl.RelativeTimeFormat(language, {numeric: "auto", style});
	// Days are exact up to 100, so that a lifetime of 30 or 90 days reads as it was chosen.
	const span = SPANS.find(([unit, length]) => Math.abs(seconds) >= (unit === "month" ? 100 * 86400 : length * 0.99));
	return el(
		"time",
		{datetime: text, title: time.toLocaleString(language, {dateStyle: "full", timeStyle: "long"})},
		span ? words.format(Math.round(seconds / span[1]), span[0]) : recent,
	);
}

// The API

export class ApiError extends Error {
	/** @param {string} message @param {number} status @param {string | null} [signOn] */
	constructor(message, status, signOn = null) {
		super(message);
		this.status = status; // 0: no answer
		this.signOn = signOn; // where an organization wants one to sign in first
		/** @type {FieldError[]} */
		this.errors = [];
		this.code = ""; // the message_code
		this.section = ""; // of the manual
	}
}

/**
 * Replaces each {NAME} with its parameter.
 * @param {string} text @param {Record<string, string>} [params] @param {Record<string, string>} [values] by NAME.VALUE
 */
export function withParams(text, params = {}, values = {}) {
	return text.replace(/\{(\w+)\}/g, (_, name) => values[`${name}.${params[name]}`] ?? params[name] ?? "");
}

/** This language's text for a message of the API, if it has one. @param {Coded | null} [message] */
export async function translate(message) {
	const {message_code: code, message_params: params} = message ?? {};
	if (code && code in t.messages) return withParams(t.messages[code], params);
	if (!code || (language === "en" && !("field" in /** @type {object} */ (message)))) return undefined;
	const all = await import("./errors.js").catch(() => null);
	return all?.messages[code] && withParams(all.messages[code], params, all.values);
}

/** Converts an error response to an ApiError in the page's language. @param {Response} answer @param {any} body */
export async function errorFromResponse(answer, body) {
	/** @type {FieldError[]} */
	const errors = body?.errors ?? [];
	for (const one of errors) one.text = await translate(one);
	const details = errors.filter(one => one.field && one.code !== "custom").map(textWithPlace).join(" ");
	const wait = Number(answer.headers.get("Retry-After"));
	const text = (answer.status === 422 && details) || (await translate(body)) || body?.message || t.badResponse(answer.status);
	const error = new ApiError(
		answer.status === 429 && wait > 0 ? text.replace(/[^。]$/, "$&. ") + t.retryIn(Math.ceil(wait / 60)) : text,
		answer.status,
		/^required; url=(.*)$/.exec(answer.headers.get("X-GitHub-SSO") ?? "")?.[1],
	);
	const section = body?.documentation_url?.split("/docs/")[1];
	return Object.assign(error, {errors, code: body?.message_code, section});
}

/** The requests other than GET that change nothing that a page shows. */
const CHANGES_NOTHING = /^(effect|dry-runs?|markdown|session)\b|\/preview$|[?&]dry_run=true/;

/**
 * Requests /api/v3/PATH. If the session has expired, it shows a sign-in dialog and retries, unless `anonymous` is set.
 * It also asks for a two-factor code if the request needs one. After a change, the page is drawn again.
 * @param {string} path
 * @param {{method?: string, body?: any, headers?: Record<string, string>, anonymous?: boolean}} [options]
 * @returns {Promise<Answer>}
 */
export async function api(path, options = {}) {
	const {method = "GET", body, headers} = options;
	let answer,
		text,
		data = null;
	try {
		answer = await fetch(
			`/api/v3/${path}`,
			body === undefined
				? {method, headers}
				: {method, body: JSON.stringify(body), headers: {...headers, "Content-Type": "application/json"}},
		);
		text = await answer.text();
		data = text === "" ? null : JSON.parse(text);
	} catch {
		if (!answer || (answer.ok && text === undefined)) throw new ApiError(t.offline, 0);
	}
	if (answer.status === 401 && !options.anonymous && (await session).user !== null) {
		await signInAgain();
		return api(path, options);
	}
	if (!answer.ok) {
		const error = await errorFromResponse(answer, data);
		if (!/^two_factor_(enrollment_)?required$/.test(error.code) || "code" in body) throw error;
		return (await import("./two_factor.js")).retryWithCode(error, path, options);
	}
	if (method !== "GET" && !options.anonymous && !body?.dry_run && !CHANGES_NOTHING.test(path)) redraw();
	const links = answer.headers.get("Link") ?? "";
	return {
		status: answer.status,
		data,
		links,
		next: /[?&]after=([^&>]*)[^>]*>; rel="next"/.exec(links)?.[1] ?? null,
		last: Number(/[?&]page=(\d+)[^>]*>; rel="last"/.exec(links)?.[1] ?? 1),
		role: answer.headers.get("X-Package-Role"),
		counts: answer.headers.get("X-Package-Counts") ?? "",
	};
}

/**
 * A list with cursors may return short pages, so this reads up to five of them.
 * @param {string} path with after= @param {number} wanted
 */
export async function list(path, wanted) {
	let {data, next, role, counts} = await api(path);
	for (let more = 0; next !== null && data.length < wanted && more < 4; more++) {
		const page = await api(path.replace(/([?&]after=)[^&]*/, `$1${next}`));
		data = data.concat(page.data);
		next = page.next;
	}
	return {data, next, role, counts};
}

export const SIGNED_IN = "packhouse-signed-in"; // pages tell each other who is

/** @type {Promise<Session>} */
export let session;

export function reloadSession() {
	session = api("session", {anonymous: true}).then(({data}) => data);
	session.catch(() => null); // page() says what went wrong
}
reloadSession();

/**
 * Returns a function that calls `load` once, and again after each change.
 * @template {any[]} A @template T @param {(...args: A) => T} load @returns {(...args: A) => T}
 */
export function untilChanged(load) {
	/** @type {{session: unknown, value: T} | undefined} */
	let last;
	return (...args) => (last = last?.session === session ? last : {session, value: load(...args)}).value;
}

/** @type {Promise<any> | null} */
let again = null; // the dialog that stands there already

/** Signs in again, by password or through an issuer in another window. Rejects if the user cancels. */
async function signInAgain() {
	const {user, sign_in} = await session,
		login = user?.login ?? "";
	again ??= new Promise((resolve, reject) => {
		const password = el("input", {
			type: "password",
			autocomplete: "current-password",
			required: true,
			id: "again",
		});
		new BroadcastChannel(SIGNED_IN).onmessage = ({data}) => {
			if (data !== login) return;
			password.closest("dialog").close();
			resolve(null);
		};
		showDialog(
			t.sessionEnded,
			[
				el("p", null, t.sessionEndedWhy),
				sign_in.issuers.map(({name, url}) =>
					el("a", {class: "button wide", target: "_blank", href: url}, t.signInWith(name)),
				),
				el("label", {for: "again"}, t.passwordOf(login)),
				password,
			],
			t.signIn,
			() => api("session", {method: "POST", anonymous: true, body: {login, password: password.value}}),
			{cancelled: () => reject(new ApiError(t.sessionEnded, 401))},
		).then(resolve);
	}).finally(() => {
		again = null;
	});
	return again;
}

/** The URL of an organization's single sign-on, which returns to this page. @param {string} address */
export function signOnAddress(address) {
	return `${new URL(address, location.origin).pathname}?return_to=${encodeURIComponent(location.pathname)}`;
}

/** The source of a regular expression for the name of a user or an organization. */
export const OWNER = "[a-z\\d]+(?:(?:[._]|__|-+)[a-z\\d]+)*";

const RESERVED = `about admin api apps assets auth blog catalog dashboard debug docs enterprise explore favicon health
	healthz help internal join livez login logout metrics new none oauth oidc org organizations orgs
	packages public readyz repos robots root search security sessions settings setup signin signup site
	sso static status system team teams token tokens user users v1 v2 v3 webhooks well-known www`.split(/\s+/);

/** The URL of an account's page, like account_page_path() in proto/model/name.c. @param {string} login */
export function accountAddress(login) {
	return `${/[._]|--|.{40}/.test(login) || RESERVED.includes(login) ? "/orgs" : ""}/${encodeURIComponent(login)}`;
}

/** The URL of the sign-in page, which returns to this page. */
export function signInAddress() {
	return `/login?return_to=${encodeURIComponent(location.pathname + location.search)}`;
}

/**
 * Never resolves, so this page stays busy until the next one loads.
 * @param {string} address @returns {Promise<null>}
 */
export function redirectTo(address) {
	location.replace(address);
	return new Promise(() => null);
}

// Actions and their feedback

/** Shows a temporary message, which screen readers announce. @param {string} text */
export function showToast(text) {
	fill(live, text);
	clearTimeout(Number(live.dataset.timer));
	live.dataset.timer = String(setTimeout(() => fill(live), 6000));
}

/** @param {string} text */
async function copy(text) {
	try {
		await navigator.clipboard.writeText(text);
		return true;
	} catch {
		// the clipboard API is unavailable over plain HTTP
		const field = el("textarea", {class: "away", readonly: true}, text);
		(document.querySelector("dialog[open]") ?? document.body).append(field);
		field.select();
		const done = document.execCommand("copy");
		field.remove();
		return done;
	}
}

/** @param {string} text @param {string} label what it copies @param {() => void} [then] */
export function copyButton(text, label, then) {
	const button = el(
		"button",
		{
			type: "button",
			class: "copy",
			"aria-label": label,
			title: label,
			click: async () => {
				if (!(await copy(text))) return showToast(t.copyFailed);
				then?.();
				fill(button, icon("done"));
				showToast(t.copied);
				setTimeout(() => fill(button, icon("copy")), 1500);
			},
		},
		icon("copy"),
	);
	return button;
}

/** A command with a button that copies it. @param {string} text @param {() => void} [then] */
export function command(text, then) {
	return el("div", {class: "command"}, el("code", {tabindex: "0"}, text), copyButton(text, t.copyCommand, then));
}

/**
 * A field with suggestions, which the browser offers for the arrow keys and Enter. `find` calls the API through
 * `read`, which never opens the sign-in dialog while the user is typing.
 * @param {Record<string, any>} attributes must include an id
 * @param {(words: string, read: (path: string) => Promise<any>) => Promise<[string, string][]>} find
 *   returns the suggested values, each with a description
 * @returns {HTMLInputElement[]} the field first
 */
export function autocompleteField(attributes, find) {
	const found = el("datalist", {id: `${attributes.id}-found`});
	let timer = 0;
	const read = async (/** @type {string} */ path) => (await api(path, {anonymous: true})).data;
	const look = async () => {
		const words = field.value.trim();
		const choices = await find(encodeURIComponent(words), read).catch(() => []);
		if (words === field.value.trim())
			fill(
				found,
				choices.map(([value, about]) => el("option", {value}, about)),
			);
	};
	const later = (/** @type {InputEvent} */ event) => {
		clearTimeout(timer);
		if (!event.isComposing) timer = Number(setTimeout(look, 150));
	};
	const field = el("input", {
		autocomplete: "off",
		autocapitalize: "none",
		spellcheck: "false",
		list: found.id,
		input: later,
		compositionend: later,
		focus: later,
		...attributes,
	});
	return [field, found];
}

/**
 * Marks the button as busy, and ignores clicks, while `work` runs.
 * @param {HTMLButtonElement} button @param {() => any} work
 */
export async function whileBusy(button, work) {
	if (button.getAttribute("aria-busy") === "true") return undefined;
	button.setAttribute("aria-busy", "true");
	try {
		return await work();
	} catch (error) {
		throw readableError(error);
	} finally {
		button.removeAttribute("aria-busy");
	}
}

/**
 * Fills a part of the page with the result of `load`, or with its error and a retry button.
 * @param {Element} place @param {() => Promise<any>} load
 */
export async function loadInto(place, load) {
	place.setAttribute("aria-busy", "true");
	try {
		fill(place, await load());
	} catch (error) {
		const failed = readableError(error);
		fill(
			place,
			el(
				"div",
				{class: "failed", role: "alert"},
				el("p", null, failed.message),
				failed.signOn
					? el("a", {class: "button main", href: signOnAddress(failed.signOn)}, t.signIn)
					: el("button", {type: "button", click: () => (place.querySelector("[data-kept]") ? redraw() : loadInto(place, load))}, t.tryAgain),
			),
		);
	}
	place.removeAttribute("aria-busy");
}

/** For catch(): returns null if the resource is missing or not visible to the user. @param {any} error */
export function nullIfNotFound(error) {
	if (error.status === 404 || error.status === 401) return null;
	throw error;
}

/** The "not found" page, which is also shown for a private package that the user cannot see. */
export async function notFoundPage() {
	const {user} = await session;
	return el(
		"div",
		{class: "empty"},
		icon("lock"),
		el("h1", null, user ? t.nothingHere : t.signInFirst),
		el("p", null, user ? t.nothingHereWhy : t.signInFirstWhy),
		user
			? el("a", {class: "button", href: "/"}, t.toPackages)
			: el("a", {class: "button main", href: signInAddress()}, t.signIn),
	);
}

/** The identity providers and directories, for a user who is signed in. @param {Session["sign_in"]} ways */
export function providersOf({issuers, directories}) {
	return [...issuers, ...directories.map(({issuer}) => ({name: issuer ?? "", issuer: issuer ?? ""}))];
}
