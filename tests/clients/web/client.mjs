// Helpers for the browser scenarios. They drive Debian's Chromium and fail a test on any unexpected page error.
import assert from "node:assert/strict";
import {readFile} from "node:fs/promises";
import {createRequire} from "node:module";
import {clippedCells} from "./clipped.mjs";
import {markRequestsOfTests, watchChanges} from "./freshness.mjs";

// An import statement would parse Playwright's bundles twice.
const {chromium} = createRequire(import.meta.url)("playwright-core");
const axe = await readFile(new URL("node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

/** The fixtures of the running program. */
export let given, PASSWORD;

export function setFixtures(fixtures) {
	given = fixtures;
	PASSWORD = given.password;
}

export const browser = await chromium.launch({
	executablePath: process.argv[2],
	args: [
		"--disable-gpu",
		"--disable-quic",
		"--no-first-run",
		"--disable-background-networking",
		"--disable-component-update",
		"--disable-sync",
		"--host-resolver-rules=MAP *.test 127.0.0.1", // names of this machine
		// These save CPU time: fewer messages between processes, no new frame and compositor for each navigation, less
		// garbage collection, and no optimization of scripts that run only once.
		"--in-process-gpu",
		"--enable-features=NetworkServiceInProcess2,RenderDocument:level/crashed-frame",
		"--js-flags=--max-opt=1 --min-semi-space-size=32 --no-flush-bytecode --single-threaded-gc",
	],
});

// Refusals are looked at by their status; a preload is used late on a busy machine, and appearance.mjs sees that it is used.
const HARMLESS = /Failed to load resource|preloaded using link preload but not used within/;

// A redraw waits for open dialogs.
const NOT_REDRAWING = ":not([aria-busy]), :has(~ dialog[open])";

// A document of the registry's origin that has no scripts.
const BLANK = "/api/v3/session";

// Windows that tests have finished with, by the registry's URL. A new window starts a renderer with empty caches.
const idleWindows = new Map();

// For each page in use, the function that compares it with a fresh load if the test has changed something.
const freshnessChecks = new WeakMap();

async function newWindow(options) {
	const context = await browser.newContext({
		baseURL: given.url,
		ignoreHTTPSErrors: true, // the certificate is the test's own
		locale: "en-GB",
		viewport: {width: 1280, height: 860},
		...options,
	});
	context.setDefaultTimeout(1000 * Number(process.env.PACKHOUSE_BROWSER_TIMEOUT));
	// Pages remove a message after a few seconds, which a busy machine may miss. This keeps it.
	await context.addInitScript(() => {
		const {setTimeout} = window;
		window.setTimeout = (work, wait, ...more) => (wait > 5000 ? 0 : setTimeout(work, wait, ...more));
	});
	await context.addInitScript(markRequestsOfTests);
	return context.newPage();
}

/** Removes a test's tabs, cookies and storage. Returns false if the page interrupted that with its own navigation. */
async function resetWindow(page) {
	const context = page.context();
	for (const other of context.pages()) if (other !== page) await other.close();
	if (!(await page.goto(BLANK).catch(() => null))) return false;
	await page.evaluate(() => [localStorage, sessionStorage].forEach(storage => storage.clear()));
	await context.clearCookies();
	return true;
}

/** Starts a new session without loading the sign-in page and the home page. */
async function startSession(page, login) {
	if (!page.url().endsWith(BLANK)) await page.goto(BLANK);
	const status = await page.evaluate(
		async body => (await fetch("/api/v3/session", {method: "POST", body})).status,
		JSON.stringify({login, password: PASSWORD}),
	);
	assert.equal(status, 201);
}

/**
 * Calls `run` with a blank window, signed in as `login`. Fails on page errors, on requests to other hosts and on stale pages.
 * `refused`: accepts the error responses that the test expects. `others`: further origins that the test serves.
 * `fresh`: the window is not shared with other tests, so the test may add init scripts or change the emulation.
 * All other options go to Playwright's newContext(), and imply `fresh`.
 */
export async function open(run, {login = null, refused = () => false, others = [], fresh = false, ...options} = {}) {
	const shared = !fresh && Object.keys(options).length === 0,
		idle = idleWindows.get(given.url) ?? [],
		page = (shared && idle.pop()) || (await newWindow(options)),
		origins = [new URL(given.url).origin, ...others],
		wrong = [],
		requests = [];
	idleWindows.set(given.url, idle);
	if (login !== null) await startSession(page, login);
	const changes = watchChanges(page, settled);
	let checking = false;
	freshnessChecks.set(page, async back => {
		checking = true;
		await changes.check(back);
		checking = false;
	});
	const listeners = Object.entries({
		pageerror: error => wrong.push(error.stack),
		console(message) {
			if (["error", "warning"].includes(message.type()) && !HARMLESS.test(message.text()))
				wrong.push(message.text());
		},
		response(answer) {
			if (answer.status() >= 400 && !checking && !refused(answer)) wrong.push(`${answer.status()} ${answer.url()}`);
		},
		request(request) {
			if (!checking) requests.push(request);
			const {origin, protocol} = new URL(request.url());
			if (!["data:", "blob:"].includes(protocol) && !origins.includes(origin))
				wrong.push(`it asked ${request.url()}`);
		},
	});
	for (const [event, listener] of listeners) page.on(event, listener);
	await run(page, requests, page.context());
	await freshnessChecks.get(page)(true);
	changes.stop();
	assert.deepEqual(wrong, []);
	for (const [event, listener] of listeners) page.off(event, listener);
	await page.unrouteAll({behavior: "ignoreErrors"}); // the page may still be asking
	if (shared && (await resetWindow(page))) idle.push(page);
	else await page.context().close();
}

export async function signIn(page, login) {
	await page.goto("/login");
	await page.fill("#login", login);
	await page.fill("#password", PASSWORD);
	await page.click("form.card button");
	await page.waitForURL(given.url + "/");
	await settled(page);
}

/** Waits until all requests are done and drawn. The network can also be idle before the page has started. */
export async function settled(page) {
	await page.waitForLoadState("networkidle");
	// Unlike waitForFunction(), a locator does not make Playwright inject its script into the page a second time.
	await page.locator(`main:is(${NOT_REDRAWING}):not(:has([aria-busy]))`).waitFor({state: "attached"});
}

/** Call this before an action. It waits until another page has loaded, or this one has been drawn again. */
export async function redrawn(page) {
	await page.waitForRequest(request => request.method() === "GET" && request.url().endsWith("/api/v3/session"));
	await settled(page);
}

export async function go(page, address) {
	await freshnessChecks.get(page)?.(false);
	await page.goto(address, {waitUntil: "commit"}); // pages may lead on to others at once
	await settled(page);
}

/** Submits the topmost dialog, and waits for the page that follows. */
export async function submitDialog(page) {
	await Promise.all([redrawn(page), page.click("dialog [type=submit] >> nth=-1")]);
}

/** Asks the dialog for the effect of what was typed, and returns its text. */
export async function review(page) {
	await page.click("dialog [type=submit] >> nth=-1");
	return words(page, "dialog .effect");
}

/** Reloads a page until it shows the result of background work. */
export async function reloadUntil(page, address, pattern) {
	for (let loads = 0; loads < 200; loads++) {
		await go(page, address);
		if (pattern.test(await words(page))) return;
	}
	assert.fail(await words(page));
}

/** The words that one sees, after a redraw that has begun. */
export async function words(page, selector = "main") {
	await page.locator(`main:is(:empty, ${NOT_REDRAWING}), body:not(:has(main))`).waitFor({state: "attached"});
	return page.locator(selector).first().innerText();
}

/** Returns the placeholders that are wider than their fields. */
export function clippedPlaceholders(page) {
	return page.locator("main input:visible").evaluateAll(inputs =>
		inputs.flatMap(input => {
			const {placeholder: text, clientWidth} = input;
			const {font, paddingLeft, paddingRight} = getComputedStyle(input);
			const canvas = Object.assign(document.createElement("canvas").getContext("2d"), {font});
			const available = clientWidth - parseFloat(paddingLeft) - parseFloat(paddingRight);
			return text && canvas.measureText(text).width > available ? [text] : [];
		}),
	);
}

/**
 * Makes layoutFaults() cheaper in a fresh window that checks many pages, because Chromium compiles an init script once.
 * @param {import("playwright-core").Page} page
 */
export function preloadAxe(page) {
	return page.addInitScript(`window.loadAxe = function () {${axe}\nreturn true;};`);
}

/** Returns the accessibility violations of a page, and its excess width. */
export async function layoutFaults(page) {
	if (!(await page.evaluate(() => window.loadAxe?.()))) await page.evaluate(axe);
	const violations = await page.evaluate(() =>
		window.axe.run({
			runOnly: ["wcag2a", "wcag2aa", "wcag21aa", "wcag22aa"],
			rules: {"landmark-unique": {enabled: true}},
			resultTypes: ["violations"], // describing and transferring every element that passes is slow
		}).then(result => result.violations),
	);
	return [
		...(await widthFaults(page)),
		...violations.map(one => [page.url(), one.id, one.nodes.map(node => node.html)]),
	];
}

/** Returns a fault if the page scrolls horizontally, and for each text that a table cuts off. */
export async function widthFaults(page) {
	const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
	const faults = await clippedCells(page);
	return wide > 0 ? [...faults, `${page.url()} is ${wide} too wide at ${page.viewportSize().width}`] : faults;
}

/** Runs each test of a program, in its order. */
export async function tests(all) {
	for (const [name, test] of Object.entries(all)) {
		console.log(name);
		await test();
	}
}
