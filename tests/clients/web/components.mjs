// What pages share: the package header, form errors, the guard for unsaved edits, paging, quota bars, relative times and
// the first-run checklist.
import assert from "node:assert/strict";
import {given, go, open, redrawn, settled, tests, words} from "./client.mjs";

const {login, org} = given;
const PACKAGE = `/orgs/${org}/packages/container`;
const refused = answer => [404, 422].includes(answer.status());

/** The error that belongs to the focused control. */
async function errorAtFocus(page) {
	await page.waitForSelector(":focus[aria-invalid]");
	return words(page, `#${await page.getAttribute(":focus", "aria-errormessage")}`);
}

await tests({
	async "every page of a package has the same tabs"() {
		await open(
			async page => {
				const tabs = ["Overview", "Versions", "Retention", "Pull policy", "Webhooks", "Settings"];
				await go(page, `${PACKAGE}/web/settings`);
				const headings = await page.locator("main h2").allInnerTexts();
				assert.deepEqual([headings[0], headings.at(-1)], ["Visibility", "Danger zone"]);
				for (const tab of tabs) {
					await page.click(`.masthead a:text-is('${tab}')`);
					await page.waitForSelector(`.masthead [aria-current]:text-is('${tab}')`);
					assert.deepEqual(await page.locator(".masthead nav a").allInnerTexts(), tabs);
					assert.equal(await words(page, "h1"), `${org} / web`);
				}
			},
			{login},
		);
	},

	async "a signed-out visitor sees no empty column and is sent to sign in for settings"() {
		await open(async page => {
			for (const address of ["package/web", "web/versions"]) {
				await go(page, `${PACKAGE}/${address}`);
				assert.deepEqual(await page.locator(".masthead nav a").allInnerTexts(), ["Overview", "Versions"]);
				assert.equal(await page.locator("th:text-is('By'):visible").count(), 0);
			}
			await page.goto(`${PACKAGE}/web/settings`, {waitUntil: "commit"});
			await page.waitForURL(url => url.searchParams.get("return_to") === `${PACKAGE}/web/settings`);
		});
	},

	async "errors appear at their field, in the user's language"() {
		await open(
			async page => {
				await go(page, `${PACKAGE}/web/settings`);
				for (const name of ["no-such-user", "no-such-team"]) {
					await page.fill("#grantee", name);
					await page.press("#grantee", "Enter");
					await page.waitForSelector(`#access .wrong >> text=${name}`);
					assert.equal(await errorAtFocus(page), `用户或团队“${name}”不存在。`);
					assert.equal(await page.locator("#access .at-field").count(), 1);
				}
				await page.fill("#explained", login);
				await page.press("#explained", "Enter");
				await page.waitForSelector(`#why >> text=管理：${org} 的所有者`);
				await page.click("#name button");
				await page.fill("#new-name", "many");
				await page.click("dialog [type=submit]");
				assert.equal(await errorAtFocus(page), "名称“many”已被占用。");
			},
			{login, locale: "zh-CN", refused},
		);
	},

	async "unsaved edits are discarded only after a question"() {
		await open(
			async page => {
				await go(page, `${PACKAGE}/package/web`);
				await page.click("text=Add a README");
				await page.fill("dialog textarea", "draft");
				const question = page.locator("dialog:has-text('Discard unsaved changes?')");
				await page.keyboard.press("Escape");
				await question.locator("text=Cancel").click();
				await question.waitFor({state: "detached"});
				assert.equal(await page.inputValue("dialog textarea"), "draft");
				await page.click("dialog >> text=Cancel");
				await question.locator("[type=submit]").click();
				await page.waitForFunction(() => document.querySelector("dialog") === null);

				await go(page, "/settings/profile");
				await page.fill("#name", "Draft");
				const asked = page.waitForEvent("dialog").then(dialog => dialog.dismiss().then(() => dialog.type()));
				await page.click(".brand", {noWaitAfter: true});
				assert.equal(await asked, "beforeunload");
				assert.equal(await page.inputValue("#name"), "Draft");
			},
			{login},
		);
	},

	async "lists have a name filter and a Previous link"() {
		await open(
			async page => {
				await go(page, `/orgs/${org}/packages`);
				await page.fill(".filters [name=q]", "crowd");
				await page.press(".filters [name=q]", "Enter");
				await page.waitForURL(/q=crowd/);
				await settled(page);
				assert.deepEqual(await page.locator("tbody .name").allInnerTexts(), ["crowd"]);
				await go(page, `${PACKAGE}/crowd/versions`);
				const turn = async rel => {
					const before = page.url();
					await page.click(`.pages [rel=${rel}]`);
					await page.waitForURL(url => url.href !== before);
					await settled(page);
					return words(page, "tbody .name");
				};
				const second = await turn("next");
				assert.notEqual(await turn("next"), second);
				assert.equal(await turn("prev"), second);
			},
			{login},
		);
	},

	async "an owner over quota is warned"() {
		await open(
			async page => {
				await go(page, `/orgs/${given.full}/packages`);
				assert.match(await words(page, ".note.danger"), /pushes are rejected/);
				assert.match(await words(page, ".quota"), /of 1\sB\s+Over quota/);
			},
			{login},
		);
	},

	async "a lifetime of 90 days is shown in days, and an information dialog has only Close"() {
		await open(async page => {
			await go(page, "/help");
			const shown = await page.evaluate(async () => {
				const {ago} = await import(document.querySelector("link[rel=modulepreload]").href);
				return [90, 30, 365].map(days => ago(new Date(Date.now() + days * 864e5 - 5000).toJSON()).textContent);
			});
			assert.deepEqual(shown, ["in 90 days", "in 30 days", "next year"]);
			await page.keyboard.press("?");
			await page.waitForSelector("dialog");
			assert.deepEqual(await page.locator("dialog button").allInnerTexts(), ["Close"]);
		});
	},

	async "a site admin gets a checklist until it is dismissed"() {
		await open(
			async page => {
				await go(page, "/");
				assert.match(await words(page, "#checklist"), /Create an organization[^]*Done[^]*Invite a colleague[^]*Done/);
				assert.equal(await page.getAttribute("#checklist a >> nth=-1", "href"), "/admin/issuers#ci");
				await Promise.all([redrawn(page), page.click("#checklist >> text=Dismiss")]);
				await go(page, "/");
				assert.equal(await page.locator("#checklist").count(), 0);
			},
			{login: given.admin},
		);
	},
});
