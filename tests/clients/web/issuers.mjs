// Adds an identity provider with a wrong URL, and corrects it.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, submitDialog, words} from "./client.mjs";

const {issuer, login} = given;
const row = `tr:has-text('${issuer}')`;

await open(
	async page => {
		const assertRefused = async () => {
			await page.click("dialog [type=submit]");
			await page.waitForSelector(`dialog >> text=own URL is ${issuer},`);
		};
		const choose = async text => {
			await page.click(`${row} summary`);
			await page.click(`${row} >> text=${text}`);
		};
		await go(page, "/admin/issuers");
		await page.click("text=New identity provider");
		await page.fill("#issuer", `${issuer}/`);
		await assertRefused();
		assert.deepEqual(await layoutFaults(page), []);
		await submitDialog(page);

		await choose("Set up user sign-in");
		await page.fill("#client", "registry");
		await assertRefused();
		await page.click("dialog button:text-is('Cancel')");

		await choose("Edit URL");
		await page.fill("#issuer", issuer);
		await submitDialog(page);
		assert.equal(await words(page, `${row} .name`), issuer);
	},
	{login, refused: answer => [404, 422].includes(answer.status())},
);
