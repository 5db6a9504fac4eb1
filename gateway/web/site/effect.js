// Presents the effect of a change, which the server computes for the very request that will be sent, and asks the user
// to confirm it. core.js loads this module on demand, for changeDialog() and sendChange().
import {
	api, ApiError, clearErrors, el, field, fieldError, fill, isForcible, notice, session, showDialog, showErrors, t,
} from "./core.js";
import {texts} from "../text/effect";

/** @import {Change, ChangeOptions, Child} from "./core.js" */
/** @typedef {Api.Effect & {failure?: string}} Effect */

const FIRST_ENTRIES = 5;
const TEXT_FIELD = "input:not([type], #confirm)";

/**
 * Rejects with the error that would refuse the change. If the server cannot tell, the result has a `failure`.
 * @param {Change} change @param {typeof api} [call] @returns {Promise<Effect>}
 */
export async function loadEffect({path, ...request}, call = api) {
	try {
		return (await call(`effect/${path}`, request)).data;
	} catch (error) {
		if (!(error instanceof ApiError) || (error.status < 500 && ![0, 401, 429].includes(error.status))) throw error;
		return {takes_away: true, complete: false, restricted: false, sections: [], failure: error.message};
	}
}

/** @param {Api.EffectSection} section @param {boolean} complete @param {string | undefined} viewer */
function sectionView({kind, count, entries}, complete, viewer) {
	const [heading, sentence] = texts.sections[kind];
	const items = entries.map(entry => el("li", null, sentence(entry, entry.type === "user" && entry.name === viewer)));
	const rest = items.splice(FIRST_ENTRIES);
	if (count > entries.length) rest.push(el("li", {class: "quiet"}, t.andMore(count - entries.length)));
	return el(
		"section",
		{"data-kind": kind},
		el("h3", null, heading(count, complete ? "" : texts.atLeast)),
		el("ul", null, items),
		rest.length > 0 &&
			el("details", null, el("summary", null, texts.showMore), el("ul", {class: "scrolling", tabindex: "0"}, rest)),
	);
}

/** The effect in sentences. @param {Effect} effect from loadEffect() @returns {Promise<HTMLElement>} */
export async function effectView({complete, restricted, sections, failure}) {
	const viewer = (await session).user?.login;
	return el(
		"div",
		{class: "effect"},
		!complete && notice("warning", failure === undefined ? texts.incomplete : texts.unknown(failure)),
		sections.map(section => sectionView(section, complete, viewer)),
		complete && sections.length === 0 && el("p", null, texts.nothing),
		restricted && el("p", {class: "quiet"}, texts.restricted),
	);
}

/** @param {Change} change @returns {Change} */
const forced = change => ({...change, path: `${change.path}${change.path.includes("?") ? "&" : "?"}force=true`});

/**
 * A dialog that shows the effect of a change, or its refusal, and sends the change once the user confirms it.
 * It sends only the request whose effect it shows. After an edit of a text field, the user first asks for that effect,
 * so that half-typed names cause no dry runs.
 * @param {string} title @param {Child} content fields, and facts that the effect cannot state @param {string} action
 * @param {Change | (() => Change | Promise<Change>)} change a function if it depends on fields
 * @param {ChangeOptions & {effect?: Effect}} [options] `effect`: that of `change`, if it was just loaded
 * @returns {Promise<import("./core.js").Answer>} pending forever if the dialog is canceled
 */
export function changeDialog(title, content, action, change, options = {}) {
	const {name, errors, call = api, danger = true, cancelled} = options;
	const place = el("div", {"aria-live": "polite"}),
		typed = el("input", {id: "confirm", required: true, autocomplete: "off", spellcheck: "false"}),
		nameField = el("fieldset", null, field(t.typeName(name ?? ""), typed));
	/** @type {Change | null} the request whose effect is shown */
	let reviewed = null;
	/** @type {Effect | undefined} */
	let shown;
	let edits = 0;

	const send = async () => {
		if (name && typed.value.trim() !== name) throw fieldError("confirm", t.wrongName);
		const {path, ...request} = /** @type {Change} */ (reviewed);
		try {
			// The dialog may have been open for any time.
			const now = shown?.complete ? await loadEffect({path, ...request}, call) : null;
			if (now?.complete && JSON.stringify(now) !== JSON.stringify(shown)) {
				await review();
				throw fieldError("", texts.outdated);
			}
			return await call(path, request);
		} catch (error) {
			if (!isForcible(error)) throw error;
			await review(() => Promise.reject(error));
			throw new ApiError("", 0);
		}
	};
	const body = [typeof content === "string" ? el("p", null, content) : content, place, name && nameField];
	const result = showDialog(title, body, action, send, {danger, errors, cancelled});
	const form = place.closest("form"),
		button = form.querySelector(".actions [type=submit]"),
		wrong = form.querySelector(":scope > .wrong");

	/** @param {Change | null} request @param {string} label of the button @param {Child} [view] @param {Effect} [effect] */
	function show(request, label, view, effect) {
		reviewed = request;
		shown = effect;
		nameField.hidden = nameField.disabled = request === null;
		button.disabled = request === null && label !== texts.review;
		fill(button, label);
		fill(place, view);
		fill(wrong);
		clearErrors(form);
	}

	/** Returns the arguments of show(). @param {(request: Change) => Effect | Promise<Effect>} load */
	async function examine(load) {
		const request = typeof change === "function" ? await change() : change;
		try {
			const effect = await load(request);
			return /** @type {const} */ ([request, action, await effectView(effect), effect]);
		} catch (error) {
			if (!isForcible(error)) throw error;
			const effect = await loadEffect(forced(request), call);
			const warning = notice("danger", /** @type {ApiError} */ (error).message);
			const view = el("div", {class: "tidy"}, warning, await effectView(effect));
			return /** @type {const} */ ([forced(request), t.deleteAnyway, view, effect]);
		}
	}

	/** @param {(request: Change) => Effect | Promise<Effect>} [load] */
	async function review(load = request => loadEffect(request, call)) {
		const edit = ++edits;
		show(null, action, el("p", {class: "quiet", "aria-busy": "true"}, texts.computing));
		try {
			const found = await examine(load);
			if (edit !== edits) return;
			show(...found);
			if (!form.querySelector(":focus:is(input, select)")) (name ? typed : button.previousSibling).focus({preventScroll: true});
		} catch (error) {
			if (edit !== edits) return;
			show(null, typeof change === "function" ? texts.review : action);
			fill(wrong, showErrors(form, /** @type {ApiError} */ (error), errors) || null);
		}
	}

	form.addEventListener("input", (/** @type {any} */ {target}) => {
		if (target === typed) return;
		edits++;
		show(null, texts.review);
		if (!target.matches(TEXT_FIELD) && form.matches(":valid")) review();
	});
	const reviewFirst = (/** @type {Event} */ event) => {
		if (reviewed !== null) return;
		event.preventDefault();
		event.stopImmediatePropagation();
		review();
	};
	form.addEventListener("submit", reviewFirst, {capture: true});
	// The second click of a double click must not confirm what the first one has just shown.
	button.addEventListener("click", (/** @type {MouseEvent} */ event) => event.detail > 1 && event.preventDefault());

	show(null, texts.review);
	if (!form.querySelector(TEXT_FIELD) && form.matches(":valid")) review(request => options.effect ?? loadEffect(request, call));
	return result;
}

/**
 * Sends a change, but asks first if it takes something away. If the user cancels, it rejects with an empty message.
 * @param {string} title @param {Change} change @param {ChangeOptions & {action?: string}} [options]
 * @returns {Promise<import("./core.js").Answer>}
 */
export async function sendChange(title, change, {call = api, action = t.save, ...options} = {}) {
	const effect = await loadEffect(change, call),
		{path, ...request} = change;
	if (!effect.takes_away) return call(path, request);
	return new Promise((resolve, reject) => {
		const cancelled = () => reject(new ApiError("", 0));
		changeDialog(title, null, action, change, {...options, call, effect, cancelled}).then(resolve);
	});
}
