// Exclusions, package patterns and protected signatures. test_web_versions.py pushes the images.
import assert from "node:assert/strict";
import {given, go, open, redrawn, tests, words} from "./client.mjs";

const {login, path} = given;
const read = (page, address) => page.evaluate(async url => (await fetch(url)).json(), `/api/v3/${address}`);
const confirm = page => Promise.all([redrawn(page), page.click("dialog button[type=submit]")]);

await tests({
	async "signatures are revoked at once, or after a deferred deletion"() {
		await open(
			async page => {
				const deferred = async () => (await read(page, `${path}/versions?state=deleted`)).map(one => one.deferred);
				for (const [index, id] of given.signatures.entries()) {
					await go(page, `/${path}/${id}`);
					await page.click("main button.danger");
					assert.match(await words(page, "dialog"), /Will remain in effect/);
					await page.setChecked("#revoke", index === 0);
					await confirm(page);
				}
				assert.deepEqual(await deferred(), [true, false]);
				await go(page, `/${path}/versions?view=deleted`);
				await page.click("text=Revoke now");
				await confirm(page);
				assert.deepEqual(await deferred(), [false, false]);
			},
			{login},
		);
	},

	async "the rule dialog spells out durations and rejects what saving would"() {
		await open(
			async page => {
				await go(page, "/settings/retention");
				await page.click("text=Add rule");
				await page.fill("#name", "old");
				await page.fill("#tags", "*");
				for (const text of ["3 months", "6M", "1d 6 M", ".5d", "1.d", "5millis", "0.0001s", "+"]) {
					await page.fill("#pushed", text);
					await page.click("dialog button[type=submit]");
					assert.match(await words(page, "#pushed-error"), /write three months as 90d/, text);
				}
				for (const [text, spelled] of [["90D", "90 days"], ["1.1h", "66 minutes"], ["6MIN", "6 minutes"], ["6m", "6 minutes"]]) {
					await page.fill("#pushed", text);
					assert.match(await words(page, "#rule-summary"), new RegExp(`pushed within ${spelled}`));
					assert.equal(await page.locator("#rule-warnings .note").count(), text === "90D" ? 0 : 1);
				}
				await page.fill("#newest", "3");
				await page.selectOption("#per", "minor");
				await page.click("dialog button[type=submit]");
				assert.match(await words(page, "#order-error"), /order images by version/);
				await page.selectOption("#order", "version");
				await page.click("dialog button[type=submit]");
				await page.waitForSelector("td >> text=pushed within 6 minutes");
				await page.click("main button:text-is('Save')");
				assert.match(await words(page, "dialog"), /“old”: 6 minutes is less than the minimum age of 1 day/);
				await page.click("dialog >> text=Cancel");
				await page.click("td >> text=Remove");
			},
			{login},
		);
	},

	async "an owner saves exclusions and package patterns"() {
		await open(
			async page => {
				await go(page, "/settings/retention");
				await page.click("text=Add rule");
				await page.fill("#name", "ci");
				assert.equal(await page.inputValue("#pushed"), "");
				await page.fill("#pushed", "30d");
				await page.fill("#packages", "ci/*, !ci/base");
				await page.fill("#tags", "!main");
				assert.match(await words(page, "#rule-summary"), /only exclusions/);
				await page.fill("#tags", "*, !main");
				assert.match(await words(page, "#rule-summary"), /packages: ci\/\*.*tagged main is kept/s);
				await page.click("dialog button[type=submit]");
				await page.waitForSelector("td >> text=!ci/base");
				await page.fill("#fixed_tags", "prod/*:*, !latest");
				await page.click("main button:text-is('Save')");
				await page.waitForSelector("dialog >> text=!ci/base matches 0 stored packages");
				await page.click("text=Save rules");
				await page.waitForSelector("main :text-is('Unsaved changes')", {state: "detached"});
				const {fixed_tags, rules} = await read(page, "user/retention");
				assert.deepEqual(fixed_tags, ["prod/*:*", "!latest"]);
				assert.deepEqual([rules[0].packages, rules[0].tags], [["ci/*", "!ci/base"], ["*", "!main"]]);
			},
			{login},
		);
	},
});
