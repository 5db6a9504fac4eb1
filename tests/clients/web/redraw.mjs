// What a redraw updates, and what it leaves as it is. open() also compares each changed page with a fresh load.
import assert from "node:assert/strict";
import {given, go, open, redrawn, settled, submitDialog, tests, words} from "./client.mjs";

const {login, org, token, url} = given;
const PACKAGES = `/orgs/${org}/packages/container`;
const SETTINGS = `/organizations/${org}/settings`;
const signedIn = run => open(run, {login});

await tests({
	"Back shows a change, also if the browser kept the page in memory": () =>
		signedIn(async page => {
			// Chromium caches nothing from a server whose certificate it does not trust, so this checks the header.
			const [response] = await Promise.all([page.waitForResponse(/container\/app\?/), go(page, `${PACKAGES}/package/app`)]);
			assert.equal(response.headers()["cache-control"], "no-store");
			await Promise.all([redrawn(page), page.click("tbody a:text-is('1.0.0')")]);
			await page.click("text=Add tag");
			await page.fill("#tag", "stable");
			await submitDialog(page);
			await Promise.all([redrawn(page), page.goBack()]);
			assert.match(await words(page, "tr:has(a:text-is('1.0.0'))"), /stable/);

			const removal = {method: "DELETE", headers: {Authorization: `Bearer ${token}`}};
			assert.equal((await fetch(`${url}/api/v3${PACKAGES}/app/tags/stable`, removal)).status, 204);
			await page.evaluate(() => dispatchEvent(new PageTransitionEvent("pageshow", {persisted: true})));
			assert.doesNotMatch(await words(page), /stable/);
		}),

	"every part follows a change, and the focus, a draft and a new secret stay": () =>
		signedIn(async page => {
			await go(page, `${SETTINGS}/robots?robot=ci`);
			await page.click("button:text-is('New token')");
			await page.fill("#note", "draft");
			const role = page.locator("tbody select");
			await Promise.all([redrawn(page), role.selectOption("write")]);
			assert.match(await words(page, ".rows.access"), /write/);
			assert.ok(await role.evaluate(one => one === document.activeElement));
			assert.equal(await page.inputValue("#note"), "draft");

			await Promise.all([redrawn(page), page.press("#note", "Enter")]);
			const secret = await page.inputValue(".secret");
			await page.route("**/robots/ci?*", route => route.abort(), {times: 1});
			await Promise.all([redrawn(page), role.selectOption("admin")]);
			await page.click("text=Try again");
			await settled(page);
			assert.equal(await page.inputValue(".secret"), secret, "a failed redraw lost the secret");
		}),

	"a dialog that opens during a redraw still edits its form": () =>
		signedIn(async page => {
			const {promise: opened, resolve} = Promise.withResolvers();
			await go(page, `${PACKAGES}/app/storage`);
			await page.route("**/api/v3/session", route => opened.then(() => route.continue()), {times: 1});
			await page.fill("#protect", "stable");
			await Promise.all([page.waitForRequest("**/api/v3/session"), page.press("#protect", "Enter")]);
			await page.click("text=Add rule");
			await page.fill("#name", "old");
			await page.fill("#tags", "pr-*");
			await page.fill("#pushed", "30d");
			resolve();
			await page.waitForResponse(/app\/storage\?/);
			await page.click("dialog [type=submit]");
			await page.waitForSelector("dialog", {state: "detached"});
			assert.match(await words(page), /old[^]*Unsaved changes/);
		}),

	"text typed into another form stays": () =>
		signedIn(async page => {
			await go(page, `${PACKAGES}/app/settings`);
			await page.fill("#explained", "half a na");
			await page.fill("#grantee", `${org}+ci`);
			await Promise.all([redrawn(page), page.press("#grantee", "Enter")]);
			assert.deepEqual([await page.inputValue("#explained"), await page.inputValue("#grantee")], ["half a na", ""]);
		}),

	"a new user is listed after Esc": () =>
		signedIn(async page => {
			await go(page, `/admin/users?q=new-${login}`);
			await page.click("text=New user");
			await page.fill("#user-login", `new-${login}`);
			await page.click("text=Create user");
			await page.waitForSelector("dialog code");
			await Promise.all([redrawn(page), page.keyboard.press("Escape")]);
			assert.match(await words(page, "tbody"), new RegExp(`new-${login}`));
		}),

	"a list, its filter and its export agree": () =>
		signedIn(async page => {
			await go(page, `${SETTINGS}/audit-log?phrase=robot`);
			await page.fill("[name=phrase]", "tag");
			await page.click("text=Export results");
			await page.waitForSelector(".live >> text=The filter has changed");
			await Promise.all([redrawn(page), page.press("[name=phrase]", "Escape")]);
			await settled(page);
			assert.match(page.url(), /phrase=$/);
		}),
});
