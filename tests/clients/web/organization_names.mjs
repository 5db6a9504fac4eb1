// Links and searches lead to the pages of organizations with reserved and dotted names.
import assert from "node:assert/strict";
import {given, go, open, tests} from "./client.mjs";

const {login, names} = given;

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
});
