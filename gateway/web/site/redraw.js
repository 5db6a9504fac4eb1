// Keeps a page current. It is drawn again after each change, after Back, and while something on it is pending.
// Pages import these functions from core.js.
import {el, fill, loadInto, reloadSession, showToast} from "./core";

const POLL_MS = 2000;
const POLL_MS_MAX = 5000;
const POLLS = 120; // of an unchanged page, so that an open tab does not keep an idle session alive
const PARTS_MS = 1000; // how long a redraw waits for the parts that load themselves
const BLOCKED_MS = 30;
const LEAVING_MS = 10000; // a page that still exists then has not been left after all

const currentMain = () => /** @type {HTMLElement} */ (document.querySelector("main"));
const pause = (/** @type {number} */ ms) => new Promise(resolve => setTimeout(resolve, ms));

/** @type {(() => Promise<any>) | null} */
let draw = null;
let drawnText = "", // without what the user has opened since
	changes = 0,
	drawnChanges = 0,
	leaving = false,
	timer = 0,
	polls = 0,
	pollsWanted = 0;

/** @type {WeakMap<Element, () => boolean>} */
const kept = new WeakMap();
/** @type {WeakSet<Element>} the controls with text that the user has not saved */
const edited = new WeakSet();
/** @type {Set<Element>} the controls whose text the next change saves */
let submitted = new Set();

/**
 * While `test` holds, a redraw keeps this element instead of the new one with its id. This is for what the API cannot
 * return again: a draft, or a secret that is shown once.
 * @template {HTMLElement} T @param {string} id @param {T} element @param {() => boolean} [test]
 */
export function keep(id, element, test = () => element.hasChildNodes()) {
	kept.set(element, test);
	return Object.assign(element, {id});
}

/** Fills an element with the result of a test or a preview, which stays until the next change. @param {string} id @param {any} [content] */
export function showResult(id, content) {
	const place = /** @type {HTMLElement} */ (document.getElementById(id)),
		change = changes;
	fill(keep(id, place, () => changes === change), content);
}

/** The controls by a key that is the same in the next drawing. @param {Element} root @returns {Map<string, any>} */
function controlsOf(root) {
	const found = new Map();
	for (const control of root.querySelectorAll("a, button, input, select, summary, textarea")) {
		const [label] = ["id", "name", "aria-label", "href"].flatMap(name => control.getAttribute(name) || []);
		let key = `${control.closest("tr, li")?.firstChild?.textContent} ${label ?? control.textContent}`;
		while (found.has(key)) key += "+";
		found.set(key, control);
	}
	return found;
}

/**
 * Replaces an element. The focus, the open sections and what was typed into forms carry over.
 * @param {HTMLElement} old @param {HTMLElement} fresh
 */
export function replaceInPlace(old, fresh) {
	const before = controlsOf(old),
		focused = /** @type {any} */ (document.activeElement);
	for (const element of old.querySelectorAll("[id]")) {
		if (!kept.get(element)?.()) continue;
		const twin = fresh.querySelector(`#${element.id}`);
		element.toggleAttribute("data-kept", true);
		if (twin) twin.replaceWith(element);
		else fresh.append(element);
	}
	old.replaceWith(fresh);
	const after = controlsOf(fresh);
	for (const [key, control] of before) {
		const twin = after.get(key);
		if (twin?.matches("summary")) twin.parentElement.open = control.parentElement.open;
		if (twin && twin !== control && edited.has(control)) {
			Object.assign(twin, {value: control.value}, "checked" in control && {checked: control.checked});
			twin.dispatchEvent(new Event("input", {bubbles: true}));
		}
		if (control === focused) (twin ?? fresh).focus({preventScroll: true});
	}
}

/** Waits for the parts that load themselves, so that they do not flicker. In the text, times are absolute. @param {Element} root */
async function textWhenLoaded(root) {
	for (let ms = 0; ms < PARTS_MS && root.querySelector("[aria-busy]"); ms += BLOCKED_MS) await pause(BLOCKED_MS);
	return [...root.querySelectorAll("time")].reduce((text, time) => text.replace(time.textContent, time.dateTime), root.textContent);
}

async function drawOffScreen() {
	const fresh = el("main", {id: "main", tabindex: "-1"});
	await loadInto(fresh, /** @type {() => Promise<any>} */ (draw));
	return {fresh, text: await textWhenLoaded(fresh)};
}

/** Draws the page for the first time. @param {() => Promise<any>} content */
export async function drawPage(content) {
	draw = content;
	await loadInto(currentMain(), content);
	textWhenLoaded(currentMain()).then(text => (drawnText = text));
}

const isInUse = () => document.querySelector("dialog[open], button[aria-busy]") !== null;
const errorsShown = () => [...currentMain().querySelectorAll(".wrong")].map(one => one.textContent);

async function redrawWhenIdle() {
	const change = ++changes,
		errors = errorsShown();
	if (draw === null) return;
	for (const control of submitted) edited.delete(control);
	leaving = false;
	currentMain().setAttribute("aria-busy", "true");
	const whenIdle = async () => {
		while (change === changes && isInUse()) await pause(BLOCKED_MS);
	};
	await pause(0);
	await whenIdle();
	if (leaving) await pause(LEAVING_MS);
	if (change !== changes) return;
	reloadSession();
	const {fresh, text} = await drawOffScreen();
	await whenIdle(); // a dialog that was opened meanwhile may edit a draft of the old page
	if (change !== changes) return;
	// A later step of the action may have failed.
	const error = errorsShown().find(one => one && !errors.includes(one));
	replaceInPlace(currentMain(), fresh);
	if (error) showToast(error);
	[drawnChanges, drawnText, polls] = [change, text, 0];
}

/**
 * Draws the page again, as soon as no dialog is open and no action is running. api() calls this after each change.
 * It returns no promise, because an action that awaited it would never end.
 */
export function redraw() {
	redrawWhenIdle();
}

async function poll() {
	timer = 0;
	const isSelecting = () => !getSelection()?.isCollapsed || currentMain().querySelector("tbody input:checked");
	const isIdle = () => changes === drawnChanges && !isInUse() && !isSelecting();
	if (document.hidden || !isIdle()) return redrawSoon();
	const change = changes;
	polls++;
	const {fresh, text} = await drawOffScreen(),
		failure = fresh.querySelector(".failed > p");
	if (failure) showToast(failure.textContent);
	if (failure || change !== changes || !isIdle()) return redrawSoon();
	if (text !== drawnText) {
		replaceInPlace(currentMain(), fresh);
		[drawnText, polls] = [text, 0];
	}
	return --pollsWanted > 0 ? redrawSoon() : undefined;
}

/**
 * Call this while drawing something that is pending. The page is replaced only if its text has changed.
 * @param {number} [times] how often to look even if nothing appears to be pending
 */
export function redrawSoon(times = 0) {
	pollsWanted = Math.max(pollsWanted, times);
	if (timer === 0 && polls < POLLS) timer = Number(setTimeout(poll, Math.min(POLL_MS + polls * 250, POLL_MS_MAX)));
}

document.addEventListener("input", (/** @type {any} */ {target}) => {
	if (target.form) edited.add(target);
	submitted.delete(target);
});
document.addEventListener("submit", (/** @type {any} */ {target}) => (submitted = new Set(target.elements)), true);
document.addEventListener("visibilitychange", () => {
	if (polls < POLLS) return;
	polls = 0;
	redrawSoon();
});
addEventListener("beforeunload", () => (leaving = true));
addEventListener("pageshow", event => event.persisted && redraw());
