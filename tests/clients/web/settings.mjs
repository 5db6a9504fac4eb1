// Package settings: each section saves its change, shows the API's error message on failure, and can be undone.
import assert from "node:assert/strict";
import {given, go, open, review, settled, tests, words} from "./client.mjs";

const {login, org, stranger} = given;
const at = name => `/orgs/${org}/packages/container/${name}/settings`;
const saved = page => page.waitForSelector(".live >> text=Saved");

/** Fills the dialog that a button of a section has opened, and sends it. */
async function confirm(page, fields) {
	for (const [field, text] of Object.entries(fields)) await page.fill(`dialog ${field}`, text);
	if (!("#confirm" in fields)) await review(page);
	await page.click("dialog [type=submit]");
}

await tests({
	async "a non-admin sees which role is required"() {
		await open(
			async page => {
				await go(page, at("web"));
				assert.match(await words(page), /admin/);
				assert.equal(await page.locator("main button, main input").count(), 0);
				await go(page, `/orgs/${org}/packages/container/package/web`);
				assert.equal(await page.locator("main >> text=Settings").count(), 0);
			},
			{login: stranger},
		);
	},

	async "a repository is linked, and access is inherited, granted and checked"() {
		await open(
			async page => {
				await go(page, `/orgs/${org}/packages/container/package/plain`);
				await page.click("main >> text=Settings");
				await settled(page);
				await page.click("#source button");
				await page.fill("#repository", "hosti");
				await page.waitForSelector(`datalist option[value='${org}/hostile']`, {state: "attached"});
				await confirm(page, {"#repository": `${org}/hostile`});
				await saved(page);
				await go(page, `/orgs/${org}/packages/container/package/plain`);
				assert.match(await words(page, "aside"), new RegExp(`${org}/hostile`));
				assert.equal(await page.locator(`aside a[href$='/${org}']`).count(), 0); // the repository has no source URL
				await go(page, at("plain"));
				await page.click(`text=Inherit access from ${org}/hostile`);
				await page.click("dialog [type=submit]");
				await page.waitForSelector("#access .grants", {state: "detached"});
				await page.click("text=Manage access separately");
				await page.click("dialog [type=submit]");
				await page.waitForSelector("#access .grants");
				assert.match(await words(page, "#access .grants"), new RegExp(`^${login}\\s`));
				await page.fill("#grantee", stranger);
				await page.click("#access button:text-is('Add')");
				assert.match(
					await words(page, "#access .wrong:not(:empty)"),
					/is not a member of the organization/,
				);
				await page.fill("#explained", stranger);
				await page.click("#why button:text-is('Check')");
				await page.waitForSelector(`#why >> text=none: not a member of ${org}`);
				await page.fill("#actions-repository", "a/b/c");
				await page.click("#actions >> text=Add");
				assert.match(await words(page, "#actions-repository-error"), /“a\/b\/c” is not registered/);
				await page.fill("#actions-repository", "hostile");
				await page.selectOption("#actions form select", "write");
				await page.click("#actions >> text=Add");
				await page.waitForSelector(`#actions li >> text=${org}/hostile`);
				await page.click("#source >> text=Unlink repository");
				await page.click("dialog [type=submit]");
				await page.waitForSelector("text=No repository is linked");
			},
			{login, refused: answer => answer.status() === 422},
		);
	},

	async "a package without a repository has a README"() {
		await open(
			async page => {
				await go(page, `/orgs/${org}/packages/container/package/team%2Fapp`);
				await page.click("text=Add a README");
				await page.fill("#readme-text", "# 店 Shop\n\n<b>bold</b> and *slanted*");
				await page.click("dialog [type=submit]");
				await saved(page);
				await go(page, `/orgs/${org}/packages/container/package/team%2Fapp`);
				assert.match(await words(page, ".readme"), /店 Shop\s+bold and slanted/);
				await page.click(".readme >> text=Edit");
				assert.match(await page.inputValue("#readme-text"), /^# 店 Shop/);
			},
			{login},
		);
	},

	async "a user restores a deleted package"() {
		await open(
			async page => {
				await go(page, "/settings/deleted");
				await page.click("tbody tr:has-text('own') >> text=Restore");
				await page.waitForSelector("text=No deleted packages");
				await go(page, `/${login}`);
				assert.match(await words(page, "tbody"), /own/);
			},
			{login},
		);
	},

	async "visibility is changed, the package is renamed and its alias is removed"() {
		await open(
			async page => {
				await go(page, at("plain"));
				await page.click("#visibility button");
				await page.check("dialog [value=public]");
				await confirm(page, {"#confirm": "another"});
				assert.match(await words(page, "dialog .wrong"), /name does not match/);
				await confirm(page, {"#confirm": "plain"});
				await page.waitForSelector("#visibility .public");
				await page.fill("#grantee", stranger);
				await page.click("#access button:text-is('Add')");
				await page.waitForSelector(`#access li:has-text('${stranger}')`);
				await page.selectOption(`#access li:has-text('${stranger}') select`, "write");
				await page.waitForFunction(() => document.querySelector("#access select[disabled]") === null);
				await page.click(`[aria-label='Remove ${stranger}']`);
				await page.click("dialog [type=submit]");
				await page.waitForSelector(`#access li:has-text('${stranger}')`, {state: "detached"});
				await page.click("#name button");
				await confirm(page, {"#new-name": "team/plain"});
				await page.waitForURL(/team%2Fplain[/]settings$/);
				await settled(page);
				await page.click(`[aria-label='Remove alias ${org}/plain']`);
				await page.click("dialog [type=submit]");
				await page.waitForSelector(`[aria-label='Remove alias ${org}/plain']`, {state: "detached"});
			},
			{login},
		);
	},

	async "a package is transferred, deleted and restored"() {
		await open(
			async page => {
				await go(page, at("team%2Fplain"));
				await page.click("#owner button");
				await page.selectOption("#new-owner", login);
				await confirm(page, {"#confirm": "team/plain"});
				await page.waitForURL(`${given.url}/users/${login}/packages/container/package/team%2Fplain`);
				await settled(page);
				await page.click("main >> text=Settings");
				await settled(page);
				await page.click("#delete button");
				assert.match(await words(page, "dialog"), /1 version, pulled 0 times/);
				await confirm(page, {"#confirm": "team/plain"});
				await page.waitForSelector("text=Permanent deletion");
				await page.click("button:text-is('Restore')");
				await page.click("main nav >> text=Overview");
				await page.waitForURL(/[/]package[/]team%2Fplain$/);
				await settled(page);
				assert.match(await words(page), /docker pull .*plain:v1/);
			},
			{login, refused: response => response.status() === 404},
		);
	},
});
