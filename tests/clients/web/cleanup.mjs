// Running and undoing an organization's cleanup. Its rule "old builds" deletes two images in each of three packages.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, redrawn, settled, tests, words} from "./client.mjs";

const {login, org} = given;

await tests({
	async "a run is started, is named as the deleter, and is undone in all packages"() {
		await open(
			async page => {
				await go(page, `/organizations/${org}/settings/retention`);
				assert.match(await words(page), /Next run: /);
				await page.click("text=Run now…");
				await page.waitForSelector("dialog >> text=6 images would be deleted");
				await page.click("dialog [type=submit]");
				await page.waitForSelector("text=Deleted 6 images in 3 packages");
				assert.deepEqual(await layoutFaults(page), []);

				await go(page, `/organizations/${org}/settings/audit-log`);
				assert.match(await words(page), /deleted v1 from \S+ under the retention rule old builds/);
				await go(page, `/${org}/app:v1`);
				assert.match(await words(page), /The retention rule “old builds” deleted it/);
				await go(page, `/orgs/${org}/packages/container/app/versions?view=deleted`);
				assert.match(await words(page, "tbody"), /Rule “old builds”/);
				assert.ok(!(await words(page, "tbody")).includes(login));
				await page.click("text=Undo…");
				await page.waitForSelector("dialog >> text=can delete these images again in 7 days");
				await page.keyboard.press("Escape");

				await Promise.all([redrawn(page), page.click("text=Undo in all packages")]);
				await settled(page);
				await page.click("text=Undo…");
				await page.waitForSelector("dialog >> text=can delete these images again in 7 days");
				assert.match(await words(page, "dialog"), /tools\/cli v2/);
				assert.deepEqual(await layoutFaults(page), []);
				await page.click("dialog >> text=Restore 6 images");
				await page.waitForSelector("text=6 restored");
				assert.equal(await page.locator("text=Undo…").count(), 0);
			},
			{login},
		);
	},
});
