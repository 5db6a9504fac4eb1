// Password setup, account settings and package visibility. A private package is indistinguishable from a missing one.
import assert from "node:assert/strict";
import {given, go, open, PASSWORD, settled, tests, words} from "./client.mjs";

const {org, stranger} = given;
const PUBLIC = `/orgs/${org}/packages/container/package/web`,
	PRIVATE = `/orgs/${org}/packages/container/package/secret`;
const unauthorized = answer => answer.status() === 401;

await tests({
	async "a link sets the first password"() {
		await open(async page => {
			await go(page, `/setup#${given.setup}`);
			assert.equal(await page.inputValue("#login"), given.newcomer);
			for (const id of ["#new", "#again"]) await page.fill(id, "password1234");
			await page.click("form.card button");
			await page.waitForSelector("#new ~ .wrong >> text=This value is too easy to guess");
			await page.fill("#new", PASSWORD);
			await page.fill("#again", `${PASSWORD}!`);
			await page.click("form.card button");
			assert.equal(await words(page, "#again ~ .wrong"), "The passwords do not match");
			await page.fill("#again", PASSWORD);
			await page.click("form.card button");
			await page.waitForSelector(".commands");
			assert.match(await words(page), new RegExp(`docker login .* -u ${given.newcomer}`));
		}, {refused: answer => answer.status() === 422});
	},

	async "a used link is rejected before a password is typed"() {
		await open(
			async page => {
				await go(page, `/setup#${given.setup}`);
				assert.equal(await words(page, "h1"), "This link is no longer valid");
				assert.equal(await page.locator("main input").count(), 0);
				const json = {message: "Use TLS", message_code: "tls_missing"};
				await page.route("**/password/check", route => route.fulfill({status: 403, json}));
				await go(page, "/login");
				await go(page, `/setup#${given.setup}`);
				assert.match(await words(page), /Use TLS/);
			},
			{refused: answer => answer.status() === 403},
		);
	},

	async "a user changes their name and password and revokes a session"() {
		const changed = `${PASSWORD}, changed`;
		await open(
			async other => {
				await open(
					async page => {
						await go(page, "/settings/profile");
						await page.fill("#name", "New Comer");
						await page.click("text=Save");
						await page.waitForSelector(".live >> text=Saved");
						await page.click("text=Password and sessions");
						await page.waitForSelector("text=Current session");
						await page.click("td >> text=Revoke");
						await page.waitForSelector(".live >> text=Signed out");
						await page.fill("#old", "a wrong password");
						await page.fill("#new", changed);
						await page.fill("#again", changed);
						await page.click("text=Change password");
						await page.waitForSelector("main .wrong:not(:empty)");
						await page.fill("#old", PASSWORD);
						await page.click("text=Change password");
						await page.waitForSelector(".live >> text=Your password was changed");
						await settled(page);
						assert.equal(await page.locator("tbody tr").count(), 1);
					},
					{login: given.newcomer, refused: answer => answer.status() === 403 || answer.status() === 422},
				);
				await go(other, "/settings/profile");
				await other.waitForURL(/[/]login[?]return_to=/);
			},
			{login: given.newcomer, refused: unauthorized},
		);
	},

	async "anonymous users see only public packages"() {
		await open(
			async page => {
				await go(page, "/");
				assert.match(await words(page), /Public packages[^]*\/web/);
				assert.doesNotMatch(await words(page), /secret/);
				await page.click(`main a[href="${PUBLIC}"]`);
				await settled(page);
				assert.match(await words(page), /docker pull .*\/web:1\.2\.0/);
				const missing = [];
				for (const address of [
					PRIVATE,
					PRIVATE.replace("secret", "none"),
					`${PRIVATE.replace("/package/", "/")}/versions`,
				]) {
					await go(page, address);
					missing.push(await words(page));
				}
				assert.match(missing[0], /Sign in to continue/);
				assert.deepEqual(new Set(missing).size, 1);
			},
			{refused: unauthorized},
		);
	},

	async "a signed-in user without access sees no private package"() {
		await open(
			async page => {
				await go(page, PRIVATE);
				assert.match(await words(page), /Page not found/);
				await go(page, `/orgs/${org}/packages/container/web/versions`);
				assert.equal(await page.locator("input[type=checkbox]").count(), 0);
				assert.doesNotMatch(await words(page), /Delete|Clean up/);
			},
			{login: stranger, refused: answer => answer.status() === 404},
		);
	},
});
