// The advice for a blocked restore works, and the rename that it asks for stops no pulls.
import assert from "node:assert/strict";
import {given, go, open, review, submitDialog, tests, words} from "./client.mjs";

const {login, org} = given;

async function restore(page) {
	await go(page, `/organizations/${org}/settings/deleted`);
	await page.click("tbody >> text=Restore");
}

await tests({
	async "a package is restored after the one that took its name is renamed"() {
		await open(
			async page => {
				await restore(page);
				assert.match(await words(page, "tbody .wrong:not(:empty)"), /rename that package first/);
				await go(page, `/orgs/${org}/packages/container/app/settings`);
				await page.click("#name button");
				await page.fill("#new-name", "new");
				await review(page);
				assert.equal(await page.locator("[data-kind=tags_stopped], [data-kind=rules_ended]").count(), 0);
				await submitDialog(page);
				await restore(page);
				await page.waitForSelector("text=No deleted packages");
			},
			{login, refused: response => response.status() === 409},
		);
	},
});
