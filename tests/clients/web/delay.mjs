// An owner changes the delay of a cache, and releases a waiting tag.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, submitDialog, tests, words} from "./client.mjs";

const {login, org} = given;

await tests({
	async "the delay is edited, and a tag is released"() {
		await open(
			async page => {
				await go(page, `/organizations/${org}/settings/remotes?remote=${given.remote}`);
				await page.click("button:text-is('Edit')");
				await page.fill("#remote-delay_tags", `${org}/app:latest`);
				for (const [delay, error] of [["3", /Add a unit/], ["3d", /use app:latest/]]) {
					await page.fill("#remote-delay", `${delay}`);
					await page.click("dialog[open] [type=submit]");
					await page.getByText(error).waitFor();
				}
				await page.fill("#remote-delay_tags", "latest, app:v*");
				await submitDialog(page);
				assert.match(await words(page, ".config"), /Delay of moved tags\s+3d\s*latest\s*app:v\*/);
				assert.match(await words(page, ".note.warning"), /latest matches 1 stored tag\.\s*app:v\* matches 0 stored/);
				for (const list of ["package/app", "app/versions"]) {
					await go(page, `/orgs/${org}/packages/container/${list}`);
					assert.match(await words(page, ".note.warning"), /waiting for these tags: latest/);
				}
				await go(page, await page.getAttribute("table a:text-is('latest')", "href"));
				assert.match(await words(page, ".note.warning"), /waits until \d/);
				await go(page, `/orgs/${org}/packages/container/app/versions?tag=latest`);
				assert.match(await words(page, ".note.warning"), new RegExp(`${given.digest.slice(7, 19)} waits until \\d`));
				assert.deepEqual(await layoutFaults(page), []);
				await page.click("text=Release now");
				await submitDialog(page);
				assert.match(await words(page, ".note.warning"), /is served from the next pull on/);
				await go(page, `/organizations/${org}/settings/audit-log`);
				assert.match(await words(page), /ended the delay of the tag latest/);
			},
			{login, refused: response => response.status() === 422},
		);
	},
});
