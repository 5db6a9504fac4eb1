// Adding and testing an LDAP directory, and signing in through it.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, reloadUntil, submitDialog, tests, words} from "./client.mjs";

const PAGE = "/admin/directories";

const choose = (page, text) => page.click(`main .box button:text-is('${text}')`);

await tests({
	async "a site admin adds a directory, and its user signs in"() {
		await open(
			async page => {
				await go(page, PAGE);
				await page.click("button:text-is('Add directory')");
				for (const [name, value] of Object.entries(given.settings)) await page.fill(`#directory-${name}`, value);
				await page.fill("#directory-user_filter", "uid=lin");
				await page.click("dialog [type=submit]");
				assert.match(await words(page, "#directory-user_filter-error"), /in parentheses/);
				await page.fill("#directory-user_filter", "");
				await submitDialog(page);
				await reloadUntil(page, PAGE, /Last sync\s+(?!None)\S/);
				assert.deepEqual(await layoutFaults(page), []);
				await choose(page, "Edit directory");
				await page.fill("#directory-sync_interval", "1h");
				await submitDialog(page);
				await page.waitForSelector("main .box:not(:has-text('Syncing'))");
				await choose(page, "Test");
				await page.fill("#username", "lin");
				await page.click("dialog [type=submit]");
				assert.match(await words(page, "dialog dl"), /Creates the account[^]*cn=crew,ou=groups/);
			},
			{login: given.admin, refused: response => response.status() === 422},
		);
		await open(async page => {
			await go(page, "/login?return_to=/settings/tokens");
			await page.fill("#login", "lin");
			await page.fill("#password", given.directoryPassword);
			await Promise.all([page.waitForURL("**/settings/tokens"), page.click("main [type=submit]")]);
		});
	},

	async "a namesake creates a separate account, and a site admin releases the name"() {
		await open(
			async page => {
				await go(page, "/login?return_to=/settings/tokens");
				await page.fill("#login", "namesake");
				await page.fill("#password", given.directoryPassword);
				await page.click("main [type=submit]");
				assert.match(await words(page, "dialog"), /create the account namesake-2/);
				await Promise.all([page.waitForURL(url => url.pathname !== "/login"), page.click("dialog [type=submit]")]);
			},
			{refused: response => response.status() === 403},
		);
		await open(
			async page => {
				await go(page, "/admin/users?q=renamed-namesake");
				const row = page.locator("tr", {hasText: "renamed-namesake"});
				await row.locator("summary").click();
				await row.getByText("Release username").click();
				await page.fill("#released", "namesake");
				const released = page.waitForResponse("**/admin/usernames/namesake");
				await submitDialog(page);
				assert.equal((await released).status(), 200);
			},
			{login: given.admin},
		);
	},
});
