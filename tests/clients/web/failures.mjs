// Slow responses, network failures, server errors, read-only mode and concurrent changes. The affected part of the page
// reports the problem and recovers afterward.
import assert from "node:assert/strict";
import {given, go, open, settled, tests, words} from "./client.mjs";

const {admin, login, org} = given;
const PACKAGE = `/orgs/${org}/packages/container`,
	VERSIONS = `${PACKAGE}/many/versions`;
const unavailable = answer => answer.status() === 503;
const FAILED = {status: 503, json: {message: "The database does not answer"}};

/** Holds all requests of that method to such addresses, until what it gives is called. */
async function hold(page, address, method) {
	let release;
	const released = new Promise(resolve => {
		release = resolve;
	});
	await page.route(address, async route => {
		if (route.request().method() === method) await released;
		await route.continue();
	});
	return release;
}

await tests({
	async "a slow request shows a busy state and ignores repeated clicks"() {
		await open(
			async (page, requests) => {
				const list = await hold(page, /[/]api[/].*[/]versions[?]/, "GET");
				await page.goto(`${VERSIONS}?tag=v20`);
				await page.waitForSelector("main[aria-busy=true]", {state: "attached"});
				list();
				await settled(page);
				await page.check("tbody input");
				await page.click(".selection button");
				const deletion = await hold(page, /[/]versions[/]\d+$/, "DELETE");
				const button = page.locator("dialog >> text=Delete 1 version");
				await button.dblclick();
				await page.waitForSelector("dialog button[aria-busy=true]");
				await button.click();
				await page.press("dialog button[aria-busy=true]", "Enter");
				deletion();
				await page.waitForSelector("text=No tag contains");
				const deletions = requests.filter(one => one.method() === "DELETE" && !one.url().includes("dry_run"));
				assert.equal(deletions.length, 1);
			},
			{login},
		);
	},

	async "a failed request shows its error in place and can be retried"() {
		await open(
			async page => {
				for (const [what, selector, then] of [
					["session", "main", "tbody >> text=v30"],
					["versions", "main", "tbody >> text=v30"],
					["history", "main section", "text=History of v30"],
				]) {
					await page.route(`**/api/v3/**${what}?*`, route => route.fulfill(FAILED));
					await page.route(`**/api/v3/${what}`, route => route.fulfill(FAILED));
					await go(page, `${VERSIONS}?tag=v30&fails=${what}#history`); // to the same address one would only scroll
					assert.match(await words(page, selector), /The database does not answer\s+Try again/);
					await page.unrouteAll();
					await page.click("text=Try again");
					await page.waitForSelector(then);
					await settled(page);
					assert.match(await words(page, ".menu summary"), new RegExp(login));
				}
			},
			{login, refused: unavailable},
		);
	},

	async "input is kept while the network is down"() {
		await open(
			async (page, _requests, context) => {
				await go(page, `${PACKAGE}/package/many`);
				await page.click("tbody a");
				await page.waitForURL(/[/]many[/]\d+[?]tag=/);
				await settled(page);
				await page.click("text=Add tag");
				await page.fill("#tag", "offline");
				await context.setOffline(true);
				await page.press("#tag", "Enter");
				await page.waitForSelector("dialog .wrong >> text=Could not reach the registry");
				await context.setOffline(false);
				await page.press("#tag", "Enter");
				await page.waitForSelector(".chips >> text=offline");
				await settled(page);
			},
			{login},
		);
	},

	async "concurrent deletions and restores cause no error"() {
		await open(
			async page => {
				const change = (method, path) =>
					page.evaluate(
						async ([address, options]) => (await fetch(address, options)).status,
						[`/api/v3${VERSIONS}/${path}`, {method}],
					);
				await go(page, VERSIONS);
				const boxes = page.locator("tbody input");
				const [first, second] = await boxes.evaluateAll(all => all.map(box => box.value));
				const tags = (await page.locator("tbody .name").allInnerTexts()).slice(0, 2);
				await boxes.nth(0).check();
				await boxes.nth(1).check();
				await page.click(".selection button");
				await page.waitForSelector("dialog >> text=Will be deleted (2)");
				assert.equal(await change("DELETE", first), 204);
				await page.click("dialog >> text=Delete 2 versions");
				await page.waitForSelector(`tbody:not(:has([value="${second}"]))`);
				await go(page, `${VERSIONS}?view=deleted`);
				assert.equal(await change("POST", `${first}/restore`), 204);
				for (const tag of tags) {
					const row = `tr:has(.chip:text-is('${tag}'))`;
					await page.click(`${row} >> text=Restore`);
					await page.waitForSelector(row, {state: "detached"});
					await settled(page);
				}
			},
			{login, refused: answer => answer.status() === 404},
		);
	},

	async "a second site offers neither a sign-in form nor push commands"() {
		const message_params = {site: "frankfurt", url: "https://first.test"};
		const site = {read_only: "read-only", read_only_reason: {message_code: "read_only_site", message_params}};
		await open(async page => {
			await page.route("**/api/v3/session*", async route =>
				route.fulfill({json: {...(await (await route.fetch()).json()), ...site}}),
			);
			await go(page, "/login?return_to=/help");
			assert.equal(await page.locator("#password").count(), 0);
			assert.equal(await page.getAttribute(".card a", "href"), "https://first.test/login?return_to=/help");
			await go(page, "/help");
			assert.equal(await page.locator("#pull").count(), 1);
			assert.equal(await page.locator("#push, [href='#push']").count(), 0);
		});
	},

	async "read-only mode is shown, and changes work again afterward"() {
		const message = "moving to other disks";
		const readOnly = (other, enabled) =>
			other.evaluate(
				async body => {
					await fetch("/api/v3/session/elevation", {method: "POST", body: "{}"});
					return (await fetch("/api/v3/manage/v1/read-only", {method: "POST", body})).status;
				},
				JSON.stringify({enabled, read_only_mode_message: enabled ? message : ""}),
			);
		await open(
			async other => {
				await open(
					async page => {
						try {
							await go(page, VERSIONS);
							await page.check("tbody input");
							assert.equal(await readOnly(other, true), 200);
							await page.click(".selection button");
							await page.waitForSelector(`.live >> text=${message}`);
							await go(page, VERSIONS);
							assert.match(await words(page, ".notice"), new RegExp(message));
							assert.equal(await page.locator("tbody input, .bar button").count(), 0);
						} finally {
							assert.equal(await readOnly(other, false), 200); // other tests go on here
						}
						await go(page, VERSIONS);
						await page.check("tbody input");
						await page.click(".selection button");
						await page.waitForSelector("dialog >> text=Will be deleted (1)");
						assert.equal(await page.locator(".notice").count(), 0);
					},
					{login, refused: unavailable},
				);
			},
			{login: admin},
		);
	},
});
