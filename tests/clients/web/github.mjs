// Signing in with GitHub, and the page that connects it. `given.step` selects the scenario.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, PASSWORD, settled, submitDialog, tests, words} from "./client.mjs";

const {step, github, person, login} = given;

const authorize = page => page.click(`form:has([name=login][value=${person}]) button`);

async function signIn(page, address) {
	await page.context().clearCookies();
	await go(page, address);
	await page.click(`main a:has-text('GitHub (${new URL(github).host})')`);
	await authorize(page);
}

async function device(page) {
	await signIn(page, given.address);
	await page.fill("#user_code", given.code);
	await page.press("#user_code", "Enter");
	await page.waitForSelector("dd >> text=write:packages");
	await page.click("main button.main");
	await page.waitForSelector("main a[href='/settings/tokens']");
}

async function refused(page) {
	await signIn(page, "/login");
	await page.waitForSelector(`text=${given.text}`);
	const links = await page.locator("main a").evaluateAll(all => all.map(a => a.href.replace(/.*[=/]/, "")));
	assert.deepEqual(links, given.text.includes("already exists") ? ["link", "new", "login"] : ["login"]);
	assert.equal(new Set(await page.locator("main a").allInnerTexts()).size, links.length);
	assert.deepEqual(await layoutFaults(page), []);
	await go(page, "/settings/security");
	assert.equal(new URL(page.url()).pathname, "/login");
}

async function connect(page) {
	await go(page, "/admin/github");
	await page.fill("#github-organization", "acme");
	await page.fill("#github-url", github);
	await page.click("text=Continue");
	assert.equal(await page.getAttribute("ol a", "href"), given.link);
	assert.deepEqual(await layoutFaults(page), []);
	await page.click("ol button");
	for (const [name, value] of Object.entries({...given.app, client_secret: "wrong"})) await page.fill(`#github-${name}`, value);
	await page.click("dialog [type=submit]");
	await page.waitForSelector("dialog li >> text=client secret");
	assert.deepEqual(await layoutFaults(page), []);
	await page.fill("#github-client_secret", given.app.client_secret);
	await submitDialog(page);
	assert.match(await words(page), /register repositories of\s+acme/);
	await page.click("main button:text-is('Edit')");
	await page.fill("#github-enterprise", "acme-inc");
	await page.fill("#github-renewal_limit", "7d");
	await submitDialog(page);
	assert.match(await words(page), /register repositories of\s+acme\s.*acme-inc.*7 days/s);
	await page.click("main button:text-is('Test')");
	await page.waitForSelector("dialog >> text=GitHub accepts the credentials");

	await go(page, "/settings/security");
	await page.click("text=Link a GitHub account");
	await authorize(page);
	await page.click(`text=Link to ${login}`);
	await authorize(page);
	await page.waitForURL("**/settings/security");
	await page.waitForSelector("text=Your account is linked to the GitHub user");
	assert.equal(await page.locator("text=Link a GitHub account").count(), 0);

	// This session comes from GitHub.
	await go(page, "/admin/github");
	assert.match(await words(page), /GitHub cannot confirm/);
	assert.equal(await page.locator("main a.button").count(), 0);
	await page.fill("#confirm", PASSWORD);
	await page.press("#confirm", "Enter");
	await page.click("main button:text-is('Disconnect')");
	await page.click("dialog [type=submit]");
	await page.waitForURL("**/login?*");
	await settled(page);
}

const expected = response => [401, 403, 404].includes(response.status());
await tests({[step]: () => open({device, refused, connect}[step], {login, others: [github], refused: expected, fresh: true})});
