// Forms and dialogs: labeled fields, errors at their field, confirmation, and the guard for unsaved edits.
// Pages import them from core.js.
import {ApiError, el, fill, icon, showToast, whileBusy} from "./core";
import {manualLink} from "./frame";
import {t} from "../text/core";

/** @import {api, Child, FieldError} from "./core" */

/**
 * The error texts of one form. A key is FIELD.CODE (a validation code of the API), FIELD.STATUS (such as "login.404")
 * or FIELD (any validation code). A function receives the value of the field.
 * @typedef {Record<string, string | ((value: string) => string)>} ErrorTexts
 */

/** A control with its label. @param {string} label @param {any} input needs an id @param {...Child} more e.g. a hint */
export function field(label, input, ...more) {
	const rest = more.map(one => (typeof one === "string" ? el("p", {class: "hint"}, one) : one));
	return el("div", {class: "field"}, el("label", {for: input.id}, label), input, rest);
}

/** The names or patterns in a field. Forms write them with commas, and also accept spaces. @param {string} text */
export function splitList(text) {
	return text.split(/[\s,，、]+/).filter(Boolean);
}

/** @type {Record<string, number>} */
const UNIT_SECONDS = {w: 604800, d: 86400, h: 3600, m: 60, s: 1};
const DURATION_TERM = /(\d+(?:\.\d{1,6})?)\s*(?:(ms(?:ecs?)?|milliseconds?)|(w(?:eeks?)?|d(?:ays?)?|h(?:(?:ou)?rs?)?|m(?:in(?:ute)?s?)?|s(?:ec(?:ond)?s?)?))\s*/g;
/** @type {Record<string, string>} */
const CHINESE_UNITS = {周: "w", 星期: "w", 天: "d", 日: "d", 小时: "h", 分钟: "m", 分: "m", 秒钟: "s", 秒: "s"};

/** Converts full-width characters and Chinese units, which the API does not accept. @param {string} text */
export function normalizeDuration(text) {
	return text.normalize("NFKC").trim().replace(/个?(\p{sc=Han}+)/gu, (all, unit) => CHINESE_UNITS[unit] ?? all);
}

/**
 * The seconds of a duration such as "30d" or "1 day 12 hours": 0 for an empty text, and NaN for an invalid one.
 * It accepts what duration_parse() does, which refuses "6M" because that may mean months.
 * @param {string} text only 0 needs no unit
 */
export function parseDuration(text) {
	const terms = normalizeDuration(text).toLowerCase().replace(/^\+(?=\d)/, "");
	if (/^\d*$/.test(terms)) return Number(terms) && NaN;
	if (terms.replace(DURATION_TERM, "") !== "" || /\d\s*M(?![a-zA-Z])/.test(normalizeDuration(text))) return NaN;
	const ms = [...terms.matchAll(DURATION_TERM)].map(([, n, milli, name]) => Number(`${n}e6`) * (milli ? 1 : 1000 * UNIT_SECONDS[name[0]]) / 1e6);
	return ms.every(Number.isInteger) ? ms.reduce((sum, n) => sum + n) / 1000 : NaN;
}

/** A duration as forms write it, such as 90s, 5m or 30d. @param {number} seconds */
export function formatDuration(seconds) {
	const unit = ["d", "h", "m"].find(one => seconds > 0 && seconds % UNIT_SECONDS[one] === 0) ?? "s";
	return `${seconds / UNIT_SECONDS[unit]}${unit}`;
}

/** A duration in words, such as "6 minutes". @param {number} seconds */
export function spellDuration(seconds) {
	const whole = Math.ceil(seconds),
		unit = ["day", "hour", "minute"].find(one => whole > 0 && whole % UNIT_SECONDS[one[0]] === 0) ?? "second";
	return (whole / UNIT_SECONDS[unit[0]]).toLocaleString(document.documentElement.lang, {style: "unit", unit, unitDisplay: "long"});
}

/** An error to throw from a form's action, shown at a field. @param {string} name @param {string} text */
export function fieldError(name, text) {
	return Object.assign(new ApiError(text, 0), {errors: [{field: name, code: "local", message: text}]});
}

/** @param {Element} form @param {string} name its name, id or data-field @returns {HTMLInputElement | null} */
function controlOf(form, name) {
	const quoted = CSS.escape(name);
	return form.querySelector(`:is(input, select, textarea):is([name=${quoted}], [id=${quoted}], [data-field=${quoted}])`);
}

/** Also finds `exempt` for exempt[0], and `url` for config.url. @param {Element} form @param {string} path */
function controlAt(form, path) {
	const name = path.replace(/\[\d+\]$/, "");
	return controlOf(form, name) ?? controlOf(form, name.replace(/^[\w.]+\.(?=\w)/, ""));
}

/** The text of an error that is shown at its field. @param {FieldError} error */
function textAtField({code, message, text}) {
	const general = t.fieldErrors[code] ?? t.fieldErrors.invalid;
	if (code === "local") return message ?? "";
	const why = message?.replace(/\b[a-z_]+\[(\d+)\](?= )/g, (_, index) => `item ${Number(index) + 1}`);
	return text ?? (why && code !== "missing_field" ? t.fieldDetail(general.slice(0, -1), why) : general);
}

/** The text of an error that no field shows. It says in words where the error is. @param {FieldError} error */
export function textWithPlace(error) {
	const path = error.field ?? "",
		[, list, index] = /(\w+)\[(\d+)\]/.exec(path) ?? [],
		item = list ? t.listItem(list.replaceAll("_", " "), Number(index) + 1) : "",
		name = /\w*$/.exec(path)?.[0].replaceAll("_", " ");
	if (error.code === "local") return textAtField(error);
	const namesSubject = error.text && !/^(value|too_many)_/.test(error.message_code ?? "");
	return item + (name && !namesSubject ? t.aboutField(name, textAtField(error)) : textAtField(error));
}

/**
 * Replaces an exception, such as a failed import, with an error that users can act on.
 * @param {any} error @returns {ApiError}
 */
export function readableError(error) {
	if (!(error instanceof Error) || error.name === "Error") return error;
	console.error(error);
	return new ApiError(t.unexpected, 0);
}

// A failure that no code handles is shown here, so a button needs no catch(). An empty message means "canceled".
addEventListener("unhandledrejection", event => {
	const {message} = readableError(event.reason),
		inDialog = [...document.querySelectorAll("dialog[open] > form > .wrong")].at(-1);
	event.preventDefault();
	if (!message) return;
	if (!inDialog) return showToast(message);
	fill(inDialog, message);
	inDialog.scrollIntoView({block: "nearest"});
});

/** @param {HTMLInputElement} control @param {Child} text */
function markInvalid(control, text) {
	const message = el("p", {class: "wrong at-field", role: "alert", id: `${control.id || control.name}-error`}, text);
	control.closest("details")?.setAttribute("open", "");
	control.setAttribute("aria-invalid", "true");
	control.setAttribute("aria-errormessage", message.id);
	const holder = control.closest(".field, fieldset:not(.settings)");
	if (holder) holder.append(message);
	else (control.closest("label, .line, form.tools, form.filters") ?? control).after(message);
}

/** Opens in a new tab, so that the form keeps its input. @param {string} section */
function helpLink(section) {
	return Object.assign(manualLink(section, icon("book")), {target: "_blank", title: t.manual, ariaLabel: t.manual});
}

/** @param {Element} form */
export function clearErrors(form) {
	for (const message of form.querySelectorAll(".at-field")) message.remove();
	for (const control of form.querySelectorAll("[aria-invalid]")) {
		// The message of a one-line form follows the form.
		document.getElementById(control.getAttribute("aria-errormessage") ?? "")?.remove();
		control.removeAttribute("aria-invalid");
		control.removeAttribute("aria-errormessage");
	}
}

/**
 * Shows each error at its field and focuses the first. Returns the text that belongs to no field, or "".
 * @param {Element} form @param {ApiError} error @param {ErrorTexts} [texts]
 */
export function showErrors(form, error, texts = {}) {
	clearErrors(form);
	error = readableError(error);
	const byStatus = Object.keys(texts).find(key => key.endsWith(`.${error.status}`));
	const errors = byStatus ? [{field: byStatus.split(".")[0], code: String(error.status)}] : (error.errors ?? []);
	const help = () => (error.section ? helpLink(error.section) : null);
	const rest = errors.length > 0 ? [] : [error.message];
	for (const one of /** @type {FieldError[]} */ (errors)) {
		const {field: name = "", code, message_code} = one,
			control = name === "" ? null : controlAt(form, name);
		const hasRemedy = code === "local" || message_code === "name_retired" || message_code?.startsWith("pattern_has_");
		const own = hasRemedy ? undefined : (texts[`${name}.${code}`] ?? texts[name]),
			text = typeof own === "function" ? own(control?.value.trim() ?? "") : own;
		if (control) markInvalid(control, [text ?? textAtField(one), help()]);
		else rest.push(text ?? (code === "custom" ? error.message : textWithPlace(one)));
	}
	/** @type {HTMLElement | null} */ (form.querySelector("[aria-invalid]"))?.focus();
	return rest.join("") && [rest.join(" "), help()];
}

/** What the browser finds wrong with a value, in the page's language. @param {HTMLInputElement} control */
function validityText({validity, type, title, min, max, minLength}) {
	if (validity.valueMissing) return t.fieldErrors.missing_field;
	if (validity.tooShort) return t.atLeastCharacters(minLength);
	if (type === "number" && validity.rangeUnderflow) return t.atLeast(min);
	if (type === "number" && validity.rangeOverflow) return t.atMost(max);
	return (validity.patternMismatch && title) || t.fieldTypes[type] || t.fieldErrors.invalid;
}

/** The fields that the user has typed in. Other fields keep their stored value exactly. */
const edited = new WeakSet();
addEventListener("input", ({target}) => edited.add(/** @type {Element} */ (target)), {capture: true});

/**
 * Trims the edited fields, except passwords and those with data-verbatim, and shows an error at each field that
 * violates its attributes. Returns whether all are valid.
 * @param {HTMLFormElement} form
 */
export function checkFields(form) {
	/** @type {NodeListOf<HTMLInputElement>} */
	const texts = form.querySelectorAll(":is(input, textarea):read-write:not([type=password], [data-verbatim])");
	for (const control of texts) {
		if (!edited.has(control) || control.value === control.value.trim()) continue;
		control.value = control.value.trim();
		control.dispatchEvent(new Event("input", {bubbles: true}));
	}
	clearErrors(form);
	form.querySelector(":scope > p.wrong")?.replaceChildren();
	/** @type {HTMLInputElement[]} */
	const invalid = [...form.querySelectorAll(/** @type {"input"} */ (":is(input, select, textarea):invalid"))];
	for (const control of invalid)
		if (control.type !== "radio" || control === invalid.find(one => one.name === control.name))
			markInvalid(control, validityText(control));
	invalid[0]?.focus();
	return invalid.length === 0;
}

// This runs before any form's own listener. el() turns off the browser's check, whose messages are in its own language.
addEventListener("submit", event => {
	if (checkFields(/** @type {HTMLFormElement} */ (event.target))) return;
	event.preventDefault();
	event.stopPropagation();
}, {capture: true});

/** For catch(): an empty list with the reason, so that the page still draws its filters. @param {ApiError} error */
export function emptyIfInvalid(error) {
	if (error.status !== 422) throw error;
	return {data: [], next: null, last: 1, invalid: el("p", {class: "wrong", role: "alert"}, error.message)};
}

/**
 * Runs `work` when the form is submitted, and shows its errors. Errors of no field go into `wrong`.
 * @param {HTMLFormElement} form @param {HTMLElement} wrong @param {() => any} work @param {ErrorTexts} [texts]
 */
export function onSubmit(form, wrong, work, texts) {
	form.addEventListener("submit", event => {
		event.preventDefault();
		fill(wrong);
		const button = /** @type {HTMLButtonElement} */ (event.submitter ?? form.querySelector("[type=submit]"));
		whileBusy(button, work).catch(error => {
			fill(wrong, showErrors(form, error, texts) || null);
			if (wrong.hasChildNodes()) wrong.scrollIntoView({block: "nearest"}); // a long dialog can be submitted from its top
		});
	});
	return form;
}

/** Whether a filter of the page shows a text that its list does not follow yet. It then asks the user to apply it. */
export function filterIsPending() {
	const fields = /** @type {HTMLInputElement[]} */ ([...document.querySelectorAll("main :is([role=search], .find) input[name]")]);
	const field = fields.find(one => one.value !== one.defaultValue && one.type !== "checkbox");
	if (field) showToast(t.applyFilter);
	field?.focus();
	return field !== undefined;
}

// Esc and the button of a search field clear it without an input type. The list follows.
document.addEventListener("input", (/** @type {any} */ {target, inputType, isTrusted}) => {
	const isCleared = isTrusted && inputType === undefined && target.value === "" && target.defaultValue !== "";
	if (isCleared && target.matches("main [type=search][name]")) target.form?.requestSubmit();
});

/**
 * Makes the browser ask before a link, a reload or closing the tab discards edits. Returns a function that ends this.
 * @param {() => boolean} isDirty
 */
export function guardUnsaved(isDirty) {
	const ask = (/** @type {Event} */ event) => void (isDirty() && event.preventDefault());
	addEventListener("beforeunload", ask);
	return () => removeEventListener("beforeunload", ask);
}

let dialogs = 0;

/**
 * A dialog with one action. It closes when the action succeeds, and shows the errors otherwise. If the action is
 * t.close, the dialog has no Cancel button. Esc and Cancel ask first if a text area was edited, or with `guard`, any field.
 * @param {string} title @param {(Child | Child[])} content @param {string} action @param {() => Promise<any>} work
 * @param {{danger?: boolean, guard?: boolean, errors?: ErrorTexts, cancelled?: () => void}} [options]
 * @returns {Promise<any>} the result of `work`; pending forever if the dialog is canceled
 */
export function showDialog(title, content, action, work, options = {}) {
	return new Promise(resolve => {
		const wrong = el("p", {class: "wrong", role: "alert"}),
			id = `dialog-${++dialogs}`;
		let dirty = false;
		// These actions wait for the dialog, and would wait forever if it is canceled.
		let waiting = [...document.querySelectorAll("button[aria-busy]")];
		const endGuard = guardUnsaved(() => dirty);
		const cancel = async () => {
			if (dirty) await confirmDialog(t.discardTitle, t.discardWhy, t.discard, async () => null);
			dialog.close();
		};
		const form = el(
			"form",
			{input: (/** @type {any} */ {target}) => (dirty ||= options.guard ?? target.matches("textarea"))},
			el("h2", {id}, title),
			el("div", {class: "content"}, content),
			wrong,
			el(
				"div",
				{class: "actions"},
				action !== t.close && el("button", {type: "button", click: cancel}, t.cancel),
				el("button", {type: "submit", class: options.danger ? "danger" : "main"}, action),
			),
		);
		const submit = async () => {
			const result = await work();
			endGuard();
			waiting = [];
			resolve(result);
			dialog.close();
		};
		const dialog = el(
			"dialog",
			{
				"aria-labelledby": id,
				// Browsers let a page refuse the cancel event only once, but the key every time.
				keydown: (/** @type {KeyboardEvent} */ event) => {
					if (event.key !== "Escape" || event.isComposing || !dirty) return;
					event.preventDefault();
					cancel();
				},
				close: () => {
					endGuard();
					dialog.remove();
					for (const button of waiting) button.removeAttribute("aria-busy");
					options.cancelled?.();
				},
			},
			onSubmit(form, wrong, submit, options.errors),
		);
		document.body.append(dialog);
		dialog.showModal();
		// The browser focuses the first control. In a long dialog, that scrolls the title and the summary out of view.
		if (dialog.scrollTop > 0) {
			Object.assign(form.firstChild, {tabIndex: -1}).focus();
			dialog.scrollTop = 0;
		}
	});
}

/** A dialog that only informs. @param {string} title @param {Child} content */
export function showInfo(title, content) {
	return showDialog(title, content, t.close, async () => null);
}

/**
 * Asks before a destructive action. With `name`, the user must type that name.
 * @param {string} title @param {Child} content @param {string} action @param {() => Promise<any>} work
 * @param {{name?: string, errors?: ErrorTexts}} [options]
 */
export function confirmDialog(title, content, action, work, {name, errors} = {}) {
	const input = el("input", {id: "confirm", required: true, autocomplete: "off", spellcheck: "false"});
	return showDialog(
		title,
		[typeof content === "string" ? el("p", null, content) : content, name ? field(t.typeName(name), input) : null],
		action,
		async () => {
			if (name && input.value.trim() !== name) throw fieldError("confirm", t.wrongName);
			return work();
		},
		{danger: true, errors},
	);
}

/** @typedef {{method: string, path: string, body?: any, headers?: Record<string, string>}} Change a request for api() */
/**
 * @typedef {{name?: string, errors?: ErrorTexts, call?: typeof api, danger?: boolean, cancelled?: () => void}} ChangeOptions
 *   With `name`, the user must type that name.
 */

/** Browsers remember a failed import, so a further attempt needs another URL. @returns {Promise<typeof import("./effect.js")>} */
const effectModule = () =>
	import("./effect.js")
		.catch(() => import(new URL(`effect.js?${Date.now()}`, import.meta.url).href))
		.catch(() => Promise.reject(new ApiError(t.offline, 0)));

/** @type {typeof import("./effect.js").changeDialog} */
export const changeDialog = (title, ...rest) =>
	effectModule().then(
		module => module.changeDialog(title, ...rest),
		error => new Promise(() => showInfo(title, el("p", {class: "wrong"}, error.message)).then(rest[3]?.cancelled)),
	);

/** @type {typeof import("./effect.js").sendChange} */
export const sendChange = async (...all) => (await effectModule()).sendChange(...all);

/** Can force=true override this refusal of a deletion? @param {any} error */
export const isForcible = error => ["deletion_held", "deletion_protected"].includes(error.code);

/**
 * Sends a deletion. If a hold or a protected tag refuses it, asks whether to force it.
 * @param {typeof api} call @param {string} path @param {string} [method]
 */
export async function deleteOrForce(call, path, method = "DELETE") {
	try {
		return await call(path, {method});
	} catch (error) {
		if (!(error instanceof ApiError) || !isForcible(error)) throw error;
		const force = () => call(`${path}${path.includes("?") ? "&" : "?"}force=true`, {method});
		return new Promise((resolve, reject) => {
			const options = {danger: true, cancelled: () => reject(error)};
			showDialog(t.guarded, el("p", null, error.message), t.deleteAnyway, force, options).then(resolve);
		});
	}
}
