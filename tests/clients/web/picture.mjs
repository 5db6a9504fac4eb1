// Takes the screenshot of a package page for README.md.
import assert from "node:assert/strict";
import {given, go, open, tests, words} from "./client.mjs";

await tests({
	async "a package's page is shown"() {
		await open(
			async page => {
				await go(page, given.page);
				assert.match(await words(page), /docker pull \S+\/acme\/shop:/);
				await page.screenshot({path: given.picture});
			},
			{login: given.owner, viewport: {width: 1120, height: 752}},
		);
	},
});
