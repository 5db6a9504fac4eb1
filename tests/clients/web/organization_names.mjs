// Links and searches lead to the pages of organizations with reserved and dotted names.
import assert from "node:assert/strict";
import {given, go, open, tests, words} from "./client.mjs";

const {login, names, retired} = given;

await tests({
	async "an image reference opens its package, which links to the organization's overview"() {
		await open(
			async page => {
				for (const name of names) {
					await page.goto(`/search?q=${name}/app`, {waitUntil: "commit"});
					await page.waitForURL(`/orgs/${name}/packages/container/package/app`);
					await page.click(`h1 a[href="/orgs/${name}"]`);
					await page.waitForSelector(`.masthead a[aria-current][href="/orgs/${name}"]`);
					await go(page, "/");
					assert.ok((await page.locator(`a[href="/orgs/${name}"]`).count()) > 0);
				}
			},
			{login},
		);
	},

	async "the deletion warns that a name may be retired, and the form explains a retired name"() {
		await open(
			async page => {
				await go(page, `/organizations/${retired}/settings/profile`);
				await page.click("text=Delete organization…");
				assert.match(await words(page, "dialog"), /name can never be used again/);
				await page.fill("#confirm", retired);
				await page.click("dialog [type=submit]");
				await page.waitForURL("/");
				await go(page, "/admin/organizations");
				await page.click("button:has-text('New organization')");
				await page.fill("#org-login", retired);
				await page.click("dialog [type=submit]");
				assert.match(await words(page, "dialog .at-field"), /This value is retired, because/);
			},
			{login, refused: response => response.status() === 422},
		);
	},
});
