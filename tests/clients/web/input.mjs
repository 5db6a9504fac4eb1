// Search boxes, filters, and fields that receive Chinese text. Other programs search files, findings and the manual.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, redrawn, settled, submitDialog, tests, words} from "./client.mjs";

const {admin, login, org} = given;
const SETTINGS = `/organizations/${org}/settings`;
const chinese = {login, locale: "zh-CN", refused: answer => answer.status() === 422};

async function search(page, name, text) {
	await page.fill(`main [name=${name}]`, text);
	await Promise.all([redrawn(page), page.press(`main [name=${name}]`, "Enter")]);
	await settled(page);
}

/** Each box is first given a text that is invalid or matches nothing, and then one that matches. */
async function checkBoxes(page, boxes) {
	for (const [address, name, text] of boxes) {
		await go(page, `${address}?${name}=李明`);
		assert.equal(await page.locator("main tbody tr").count(), 0, page.url());
		await search(page, name, text);
		assert.ok((await page.locator("main tbody tr").count()) > 0, page.url());
	}
}

async function create(page, path, body) {
	const send = async ([address, options]) => (await fetch(address, options)).status;
	assert.equal(await page.evaluate(send, [`/api/v3/${path}`, {method: "POST", body: JSON.stringify(body)}]), 201);
}

await tests({
	async "every search box of a list finds something, also after invalid input"() {
		await open(async page => {
			await create(page, "user/repos", {name: "orders"});
			await create(page, `orgs/${org}/teams`, {name: "支付组", privacy: "closed"});
			await create(page, `orgs/${org}/hooks`, {active: false, config: {url: given.url}});
			await checkBoxes(page, [
				[`/orgs/${org}/repositories`, "q", "host"],
				["/settings/repositories", "q", "orders"],
				[`/orgs/${org}/people`, "q", login],
				[`/orgs/${org}/teams`, "q", "支付"],
				[`/orgs/${org}/packages/container/web/versions`, "q", "1.2"],
				["/packages", "q", "web"],
				["/packages", "creator", login],
				["/packages", "repository", `${org}/hostile`],
				[`${SETTINGS}/delegations`, "creator", login],
			]);
			await search(page, "creator", "李明");
			assert.match(await words(page, "main .wrong"), /\p{sc=Han}/u);
			assert.deepEqual(await layoutFaults(page), []);
		}, chinese);
		const boxes = [["/admin/users", "q", login], ["/admin/organizations", "q", org], ["/admin/packages", "q", "web"]];
		await open(page => checkBoxes(page, boxes), {login: admin});
	},

	async "forms accept team names, Chinese units and full-width digits"() {
		await open(async page => {
			await page.route("**/teams?per_page=8*", route => route.fulfill({json: []})); // no suggestions
			await go(page, `/orgs/${org}/teams`);
			await page.click("main button.main");
			await page.fill("#name", "退款组");
			await page.fill("#parent", "支付组");
			await submitDialog(page);
			assert.match(await words(page), /支付组/);

			await go(page, `${SETTINGS}/roles`);
			await page.click("main button.main");
			await page.fill("#team", "退款组");
			await page.fill("#pattern", "refunds");
			await page.click("dialog [type=submit]");
			await page.waitForSelector("td a:has-text('退款组')");

			await go(page, `${SETTINGS}/retention`);
			await page.click("button:has-text('添加规则')");
			await page.fill("#name", "old");
			await page.fill("#tags", "a-*、b-*");
			await page.fill("#pushed", "７天12个小时");
			await page.locator("#newest").pressSequentially("１０");
			await page.click("dialog [type=submit]");
			const [request] = await Promise.all([page.waitForRequest(/preview/), page.click("button:has-text('预览')")]);
			assert.match(request.postData(), /"tags":\["a-\*","b-\*"\],"keep":{"newest":10,"pushed_within":"7d12h"}/);
		}, chinese);
	},

	async "suggestions wait for the end of a composition, and versions use the selected client"() {
		await open(async (page, requests, context) => {
			await page.clock.install();
			await go(page, "/security");
			await page.focus("#subject");
			const session = await context.newCDPSession(page);
			await session.send("Input.imeSetComposition", {text: "ding", selectionStart: 4, selectionEnd: 4});
			await page.clock.runFor(1000);
			await Promise.all([page.waitForRequest(/q=%E8%AE%A2/), session.send("Input.insertText", {text: "订"})]);
			assert.ok(!requests.some(one => one.url().includes("q=ding")));

			await page.evaluate(() => localStorage.setItem("packhouse-client", "podman"));
			await go(page, `/orgs/${org}/packages/container/hostile/${given.version}`);
			assert.match(await words(page), /podman pull --tls-verify=false/);
		}, chinese);
	},
});
