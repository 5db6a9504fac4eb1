// Sign-in with a password or an identity provider, limits on password attempts, and sessions that expire during input.
import assert from "node:assert/strict";
import {given, go, open, PASSWORD, settled, tests, words} from "./client.mjs";

const {guest, house, issuer, login, stranger} = given;
const unauthorized = answer => answer.status() === 401;
const issuerButton = `text=Sign in with ${new URL(issuer).host}`;

/** The browser still has its cookie, but the registry does not know it any more. */
async function endSession(page) {
	const ended = await page.evaluate(async () => {
		const sessions = await (await fetch("/api/v3/user/sessions")).json();
		const {id} = sessions.find(one => one.current);
		return (await fetch(`/api/v3/user/sessions/${id}`, {method: "DELETE"})).status;
	});
	assert.equal(ended, 204);
}

await tests({
	async "a wrong password shows an error and no browser login prompt"() {
		await open(
			async page => {
				await go(page, `/login?return_to=${encodeURIComponent("/settings/tokens")}`);
				await page.fill("#login", login);
				await page.fill("#password", "a wrong password");
				const answer = page.waitForResponse(one => one.request().method() === "POST");
				await page.click("form.card button");
				assert.equal((await answer).headers()["www-authenticate"], undefined);
				await page.waitForSelector(".wrong >> text=Incorrect username or password");
				await page.fill("#password", PASSWORD);
				await page.press("#password", "Enter");
				await page.waitForURL(`${given.url}/settings/tokens`);
				await settled(page);
				await page.click(".menu summary");
				await page.route("**/api/v3/session", route => route.fulfill({status: 503, json: {message: "No database"}}), {
					times: 1,
				});
				await page.click("text=Sign out");
				await page.waitForSelector("dialog:has-text('You are still signed in') >> text=No database");
				await page.reload();
				await settled(page);
				await page.click(".menu summary");
				await page.click("text=Sign out");
				await page.waitForURL(`${given.url}/`);
				await settled(page);
				assert.match(await words(page, "header"), /Sign in/);
			},
			{refused: answer => unauthorized(answer) || answer.status() === 503},
		);
	},

	async "return_to cannot redirect to another site"() {
		for (const elsewhere of [
			"https://example.org/",
			"//example.org/",
			"/\\example.org",
			"/.//example.org/",
			"javascript:alert(1)",
			"http://[",
		])
			await open(async page => {
				await page.goto(`/login?return_to=${encodeURIComponent(elsewhere)}`);
				await page.fill("#login", login);
				await page.fill("#password", PASSWORD);
				await page.click("form.card button");
				await page.waitForURL(`${given.url}/`);
				await settled(page);
			});
	},

	async "an identity provider signs in a new user and returns to the original page"() {
		await open(
			async page => {
				await go(page, "/settings/tokens/new?description=by-issuer");
				await page.click(issuerButton);
				await page.waitForURL(`${given.url}/settings/tokens/new?description=by-issuer`);
				await settled(page);
				assert.equal(await page.inputValue("#note"), "by-issuer");
				assert.match(await words(page, ".menu summary"), new RegExp(guest));
			},
			{refused: unauthorized, others: [issuer]},
		);
	},

	async "repeated wrong passwords are limited, and the wait is shown"() {
		const guessed = `nobody-${login}`;
		await open(
			async page => {
				await go(page, "/login");
				await page.evaluate(async body => {
					for (let tries = 0; tries < 10; tries++) await fetch("/api/v3/session", {method: "POST", body});
				}, JSON.stringify({login: guessed, password: "a wrong password"}));
				await page.fill("#login", guessed);
				await page.fill("#password", PASSWORD);
				await page.click("form.card button");
				await page.waitForSelector("text=/Too many failed password attempts.*Try again in \\d+ minutes/");
				await page.fill("#login", login);
				await page.click("form.card button");
				await page.waitForURL(given.url + "/");
				await settled(page);
			},
			{refused: answer => [401, 429].includes(answer.status())},
		);
	},

	async "an expired session keeps the page and its input"() {
		await open(
			async (page, _requests, context) => {
				await go(page, "/settings/tokens/new");
				await page.fill("#note", "typed before");
				await context.clearCookies();
				await page.click("text=Create token");
				await page.fill("dialog input[type=password]", PASSWORD);
				await page.click("dialog button[type=submit]");
				await page.waitForSelector(".made");
				assert.match(await words(page, ".made"), /typed before/);
				await page.click(".made .copy");
			},
			{login, refused: unauthorized, permissions: ["clipboard-write", "clipboard-read"]},
		);
	},

	async "an expired session keeps a dialog's input, even after a canceled sign-in"() {
		await open(
			async page => {
				await go(page, `/orgs/${house}/people`);
				await page.click("text=Add member");
				await page.fill("#login", stranger);
				await page.waitForSelector(`datalist option[value="${stranger}"]`, {state: "attached"});
				await endSession(page);
				await page.click("dialog button[type=submit]");
				const again = page.locator("dialog:has(#again)");
				await again.locator("text=Cancel").click();
				await page.waitForSelector("dialog .wrong >> text=Your session has ended");
				assert.equal(await page.inputValue("#login"), stranger);
				await page.click("dialog button[type=submit]");
				await page.fill("#again", "a wrong password");
				await page.press("#again", "Enter");
				await again.locator("text=Incorrect username or password").waitFor();
				await page.fill("#again", PASSWORD);
				await page.press("#again", "Enter");
				await page.waitForSelector(`main a[href="/${stranger}"]`);
				await settled(page);
				await page.evaluate(
					path => fetch(path, {method: "DELETE"}),
					`/api/v3/orgs/${house}/members/${stranger}`,
				);
			},
			{login, refused: response => unauthorized(response) || response.status() === 404},
		);
	},

	async "an expired session does not interrupt autocompletion"() {
		await open(
			async page => {
				await go(page, `/orgs/${house}/people`);
				await page.click("text=Add member");
				await page.focus("#login");
				await endSession(page);
				for (const letter of stranger.slice(0, 3)) {
					const search = page.waitForResponse(unauthorized);
					await page.keyboard.type(letter);
					await search;
				}
				assert.equal(await page.inputValue("#login"), stranger.slice(0, 3));
				assert.equal(await page.locator("#again").count(), 0);
			},
			{login, refused: unauthorized},
		);
	},

	async "a user without a password signs in again through the provider in another window"() {
		await open(
			async (page, _requests, context) => {
				await go(page, "/login?return_to=/settings/tokens/new");
				await page.click(issuerButton);
				await page.waitForURL(`${given.url}/settings/tokens/new`);
				await settled(page);
				await page.fill("#note", "typed before");
				await endSession(page);
				await page.click("text=Create token");
				const [other] = await Promise.all([
					context.waitForEvent("page"),
					page.click(`dialog >> ${issuerButton}`),
				]);
				await page.waitForSelector(".made >> text=typed before");
				await other.close();
				await page.click(".made .copy");
			},
			{refused: unauthorized, others: [issuer], permissions: ["clipboard-write", "clipboard-read"]},
		);
	},
});
