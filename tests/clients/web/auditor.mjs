// An auditor opens every page that the menus offer, and finds no action that would fail.
import assert from "node:assert/strict";
import {given, go, open, submitDialog, tests, words} from "./client.mjs";

const READING = /^(|Check|Details|Search|Show pulls|Filter|By upgrade|All findings|Components|Copy.*|Export.*|.*CSV|.*JSON)$/;

await tests({
	async "a site admin appoints an auditor, who reads every page"() {
		const appoint = async page => {
			await go(page, `/admin/users?q=${given.login}`);
			await page.click("[data-row] summary");
			await page.click("text=Make auditor");
			await submitDialog(page);
			assert.match(await words(page), /Auditor/);
		};
		await open(appoint, {login: given.admin});
		const addresses = new Set([
			"/admin",
			"/orgs/acme/teams/crew",
			"/orgs/acme/repositories/source",
			"/organizations/acme/settings/robots?robot=ci",
			`/organizations/acme/settings/remotes?remote=${given.remote_id}`,
			`/orgs/acme/packages/container/app/${given.package_version_id}`,
		]);
		const read = async page => {
			const wrong = [];
			let all = "";
			for (const address of addresses) {
				await go(page, address);
				const text = await words(page),
					buttons = await page.locator("main :is(button:enabled, .menu > summary):visible").allInnerTexts(),
					links = page.locator("main :is(.side, .masthead .tabs, .version-title + .bar) a");
				if (await page.locator("main .rule :is(input, select):enabled").count()) wrong.push(`${address}: editable`);
				all += text;
				if (/planted|not found/i.test(text)) wrong.push(`${address}: ${text}`);
				wrong.push(...buttons.filter(one => !READING.test(one.trim())).map(one => `${address}: ${one}`));
				for (const link of await links.evaluateAll(list => list.map(a => a.pathname + a.search))) addresses.add(link);
			}
			assert.deepEqual(wrong, []);
			assert.match(all, /CVE-2024-1/);
			assert.match(all, /\/\*{8}/);
			for (const query of [`image=${given.gone}/tool`, `image=&account=${given.gone}`]) {
				await go(page, `/admin/security?view=pulls&${query}`);
				await page.waitForSelector("#pull-records tbody >> text=Deleted owner");
			}
			const references = [given.pulled, `${new URL(page.url()).host}/${given.gone}/tool:v1`];
			for (const image of references) {
				await go(page, `/security?view=pulls&image=${image}`);
				await page.waitForSelector("#pull-records tbody >> text=Deleted owner");
			}
			await go(page, "/admin/issuers");
			await page.click("button:text('Details')");
			await page.waitForSelector("dialog >> text=client_id");
		};
		await open(read, {login: given.login, refused: answer => /\/(deliveries|contents|sso)\?/.test(answer.url())});
	},
});
