// Completes the CI wizard, and saves what its last dialog shows for test_ci.py.
import assert from "node:assert/strict";
import {writeFileSync} from "node:fs";
import {given, go, layoutFaults, open, words} from "./client.mjs";

const SUBMIT = "dialog[open]:last-of-type [type=submit]";

await open(
	async page => {
		await go(page, "/admin/issuers#ci");
		await page.selectOption("#ci-platform", given.platform);
		await page.fill("#issuer", given.issuer);
		await page.fill("#ci-id", "42");
		for (const [id, wrong, right] of [
			["#ci-branch", "refs/tags/v1", "main"],
			["#ci-source", "acme/app.git", "no-such-owner/app"],
		]) {
			await page.fill(id, wrong);
			assert.equal(await page.locator(`${id}:invalid`).count(), 1, wrong);
			await page.fill(id, right);
		}
		await page.click(SUBMIT);
		assert.match(await words(page, "#ci-target-error"), /no organization or user named no-such-owner/);
		for (const [id, value] of Object.entries(given.fields))
			await (value === true ? page.check(`#ci-${id}`) : page.fill(`#ci-${id}`, value));
		await page.click(SUBMIT);
		const workflow = await words(page, "dialog pre");
		assert.deepEqual(await layoutFaults(page), []);
		const offers = page.locator("dialog button:text-is('Grant write access')");
		const granted = await offers.count();
		for (let left = granted; left > 0; left--) {
			await offers.first().click();
			await offers.nth(left - 1).waitFor({state: "detached"});
		}
		const commands = await page.locator("dialog .command code").allInnerTexts();
		writeFileSync(given.result, JSON.stringify({workflow, granted, commands, text: await words(page, "dialog")}));
	},
	{login: given.login, refused: answer => [403, 404].includes(answer.status())},
);
