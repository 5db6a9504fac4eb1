// The dialog that creates a robot with its role and token, and the list of what robots can do.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, tests, words} from "./client.mjs";

const {login, org, url} = given;
const SUBMIT = "dialog [type=submit]";

/** The status of a request that starts an upload. */
async function push(token, name) {
	const headers = {Authorization: `Bearer ${token}`};
	return (await fetch(`${url}/v2/${org}/${name}/blobs/uploads/`, {method: "POST", headers})).status;
}

await tests({
	async "four clicks create a robot that can push, and copy its token"() {
		await open(
			async page => {
				await go(page, `/organizations/${org}/settings/robots`);
				await page.click("text=New robot");
				await page.keyboard.type("ci");
				await page.click("[name=role][value=write]");
				await page.click(SUBMIT);
				await page.click(".made .copy");
				const token = await page.evaluate(() => navigator.clipboard.readText());
				assert.equal(await push(token, "new"), 202);
				assert.match(await words(page, "tbody"), /\+ci\s+Write on all packages\s+Allow pull, push\s+The last one expires[^]*Yes, through its role on \*/);
				assert.deepEqual(await layoutFaults(page), []);
			},
			{login, permissions: ["clipboard-write", "clipboard-read"]},
		);
	},

	async "a refused role leaves no robot behind, and the default robot can only pull"() {
		await open(
			async page => {
				await go(page, `/organizations/${org}/settings/robots`);
				await page.click(".title .main");
				await page.fill("#name", "deploy");
				await page.fill("#pattern", "not a pattern");
				await page.click(SUBMIT);
				await page.waitForSelector("#pattern[aria-invalid]");
				assert.deepEqual(await layoutFaults(page), []);
				await page.fill("#pattern", `${org}/web`);
				assert.ok((await words(page, "dialog")).includes(`仅匹配 ${org}/${org}/web`));
				await page.fill("#pattern", "web/*");
				await page.click(SUBMIT);
				assert.equal(await push(await page.inputValue(".secret"), "web/new"), 403);
				assert.match(await words(page, "tr:has-text('+deploy')"), /读取：web\/\*\s+允许拉取\s[^]*不可以/);
				await go(page, `/organizations/${org}/settings/audit-log?phrase=action:robot+deploy`);
				assert.equal(await page.locator("tbody tr").count(), 1);
			},
			{login, locale: "zh-CN"},
		);
	},
});
