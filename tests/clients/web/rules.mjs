// An owner creates and runs a pull rule, and takes over the push rule of a former owner.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, redrawn, settled, submitDialog, tests, words} from "./client.mjs";

const {login, org, upstream} = given;
const BROKEN = Array.from({length: 30}, (_, at) => `broken${10 + at}`); // with app, more than a page

await tests({
	async "a user's pull rule reports copies, conflicts and failures"() {
		await open(
			async page => {
				await go(page, "/settings/remotes");
				await page.click("text=Add pull rule");
				await page.fill("#remote-url", upstream.replace("127.0.0.1", "127.0.0.2")); // not in gateway.remote_networks
				await page.click("text=Test connection");
				assert.match(await words(page, "dialog .note"), /Address not allowed[^]*ask a site admin[^]*Allow private addresses and HTTP/);
				await page.fill("#remote-url", upstream);
				await page.fill("#remote-packages", "App");
				await page.click("dialog [type=submit]");
				assert.match(await words(page, "#remote-packages-error"), /lowercase names/);
				await page.fill("#remote-packages", "app, broken*");
				await submitDialog(page);
				await page.click("text=Run now");
				await page.fill("#run-packages", `app ${BROKEN.join(", ")}`);
				await page.click("dialog [type=submit]");
				await page.waitForSelector("text=The run is queued");
				await page.locator("main", {hasText: /appConflicts: v1Done1 tag update.*status 403.*Failing/}).waitFor(); // the page polls
				assert.deepEqual(await layoutFaults(page), []);
				assert.match(await words(page, ".config"), /Every 1h\s+Deleted tags\s+Kept at the target\s+Conflicting tags\s+Kept and reported/);
				await page.click("text=Next page");
				await page.waitForSelector("tbody >> text=broken39");
				await Promise.all([redrawn(page), page.selectOption("[aria-label=Status]", "done")]);
				await settled(page);
				assert.deepEqual(await page.locator("tbody .name").allInnerTexts(), ["app"]);
				for (const [name, value] of [["api_prefix", "/docker"], ["url", upstream.replace("http:", "https:")]]) {
					await page.click("button:text-is('Edit')");
					await page.click("dialog summary");
					await page.fill(`#remote-${name}`, value);
					await submitDialog(page);
					assert.match(await words(page, ".config"), /API prefix\s+\/docker/);
				}
				await page.click("button:text-is('Delete rule')");
				await submitDialog(page);
				assert.match(await words(page), /No remotes/);
				await go(page, `/users/${login}/packages/container/package/app`);
				assert.match(await words(page, "tbody"), /v2/);
			},
			{login, refused: response => response.status() === 422},
		);
	},

	async "a disabled rule explains why, and is taken over"() {
		await open(
			async page => {
				await go(page, `/organizations/${org}/settings/delegations`);
				assert.match(await words(page, "tbody"), /Pushes images to that registry/);
				await go(page, `/organizations/${org}/settings/remotes`);
				assert.match(await words(page, "tbody"), /Push rule\s+Disabled/);
				await page.click("text=Add cache");
				assert.match(await words(page, "dialog"), new RegExp(`ask a site admin[^]*--owner ${login}`));
				await page.keyboard.press("Escape");
				await page.click("tbody a");
				assert.match(await words(page, ".note"), new RegExp(`its creator, ${given.former}, no longer has permission`));
				assert.deepEqual(await layoutFaults(page), []);
				await page.click("button:text-is('Take over')");
				await submitDialog(page);
				assert.match(await words(page, ".config"), new RegExp(`Creator\\s+${login}`));
				assert.doesNotMatch(await words(page), /Disabled/);
			},
			{login},
		);
	},
});
