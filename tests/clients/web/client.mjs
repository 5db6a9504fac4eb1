// Helpers for the browser scenarios. They launch Debian's Chromium and fail a test on any unexpected page error. The
// fixtures are passed as JSON in the first argument.
import assert from "node:assert/strict";
import {readFile} from "node:fs/promises";
import {chromium} from "playwright-core";

export const given = JSON.parse(process.argv[2]);
export const PASSWORD = given.password;

const browser = await chromium.launch({
	executablePath: given.chromium,
	args: [
		"--disable-gpu",
		"--disable-quic",
		"--no-first-run",
		"--disable-background-networking",
		"--disable-component-update",
		"--disable-sync",
		"--host-resolver-rules=MAP *.test 127.0.0.1", // names of this machine
	],
});

// Refusals are looked at by their status; a preload is used late on a busy machine, and appearance.mjs sees that it is used.
const HARMLESS = /Failed to load resource|preloaded using link preload but not used within/;

/**
 * A window of its own. At its end nothing may have been wrong: errors, reports of the policy, requests to another host.
 * `refused`: what may be answered with an error meanwhile. `others`: origins of the test itself, which pages lead to.
 */
export async function open(run, {login = null, refused = () => false, others = [], ...options} = {}) {
	const context = await browser.newContext({
		baseURL: given.url,
		ignoreHTTPSErrors: true, // the certificate is the test's own
		locale: "en-GB",
		viewport: {width: 1280, height: 860},
		...options,
	});
	context.setDefaultTimeout(300000);
	// Pages remove a message after a few seconds, which a busy machine may miss. This keeps it.
	await context.addInitScript(() => {
		const {setTimeout} = window;
		window.setTimeout = (work, wait, ...more) => (wait > 5000 ? 0 : setTimeout(work, wait, ...more));
	});
	const page = await context.newPage(),
		wrong = [],
		requests = [];
	page.on("pageerror", error => wrong.push(error.stack));
	page.on("console", message => {
		if (["error", "warning"].includes(message.type()) && !HARMLESS.test(message.text()))
			wrong.push(message.text());
	});
	page.on("response", answer => {
		if (answer.status() >= 400 && !refused(answer)) wrong.push(`${answer.status()} ${answer.url()}`);
	});
	page.on("request", request => {
		requests.push(request);
		const {origin, protocol} = new URL(request.url());
		if (!["data:", "blob:"].includes(protocol) && ![new URL(given.url).origin, ...others].includes(origin))
			wrong.push(`it asked ${request.url()}`);
	});
	if (login !== null) await signIn(page, login);
	await run(page, requests, context);
	assert.deepEqual(wrong, []);
	await page.unrouteAll({behavior: "ignoreErrors"}); // the page may still be asking
	await context.close();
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
	await page.waitForFunction(
		() => document.querySelector("main") && !document.querySelector("main[aria-busy], main [aria-busy]"),
	);
}

export async function go(page, address) {
	await page.goto(address, {waitUntil: "commit"}); // pages may lead on to others at once
	await settled(page);
}

/** Submits the topmost dialog, and waits for the page that follows. */
export async function submitDialog(page) {
	await Promise.all([page.waitForEvent("load"), page.click("dialog [type=submit] >> nth=-1")]);
	await settled(page);
}

/** Reloads a page until it shows the result of background work. */
export async function reloadUntil(page, address, pattern) {
	for (let loads = 0; loads < 200; loads++) {
		await go(page, address);
		if (pattern.test(await words(page))) return;
	}
	assert.fail(await words(page));
}

/** The words that one sees. */
export function words(page, selector = "main") {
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

/** Returns the accessibility violations of a page, and its excess width. */
export async function layoutFaults(page) {
	const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
	await page.evaluate(await readFile(new URL("node_modules/axe-core/axe.min.js", import.meta.url), "utf8"));
	const violations = await page.evaluate(() =>
		window.axe.run({
			runOnly: ["wcag2a", "wcag2aa", "wcag21aa", "wcag22aa"],
			rules: {"landmark-unique": {enabled: true}},
			resultTypes: ["violations"], // describing and transferring every element that passes is slow
		}).then(result => result.violations),
	);
	return [
		...(wide > 0 ? [`${page.url()} is ${wide} too wide at ${page.viewportSize().width}`] : []),
		...violations.map(one => [page.url(), one.id, one.nodes.map(node => node.html)]),
	];
}

/** Runs each test of a program, in its order. */
export async function tests(all) {
	try {
		for (const [name, test] of Object.entries(all)) {
			console.log(name);
			await test();
		}
	} finally {
		await browser.close();
	}
}
