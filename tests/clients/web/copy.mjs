// A user copies a version to another package.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, settled, submitDialog, tests} from "./client.mjs";

const {login, replaced, version} = given;

function copy(locale, button, denial) {
	const run = async page => {
		const submit = async name => {
			await page.fill("#copy-package", name);
			await page.press("#copy-package", "Enter");
		};
		await go(page, `/users/${login}/packages/container/app/${version}`);
		await page.click(`text=${button}`);
		await submit("web:1");
		await page.waitForSelector("#copy-package[aria-invalid]");
		await submit("no-such-owner/web");
		await page.waitForSelector(`dialog .wrong >> text=${denial}`);
		assert.deepEqual(await layoutFaults(page), []);
		await submit(`${login}/fixed`);
		await page.waitForSelector("dialog .wrong >> text=lat*");
		await submit(`${login}/release/${locale}`);
		if (locale === "en") {
			await page.waitForSelector(`dialog >> text=instead of ${replaced.slice(0, 19)}`);
			assert.deepEqual(await layoutFaults(page), []);
			await page.click("text=Copy and move tag");
			await page.waitForSelector("dialog >> text=its pulls would fail");
			assert.deepEqual(await layoutFaults(page), []);
			const tag = "/api/v3/user/packages/container/release%252Fen/tags/latest";
			assert.equal(await page.evaluate(async url => (await (await fetch(url)).json()).digest, tag), replaced);
			await page.click("text=Move tag anyway");
		}
		await page.waitForSelector("dialog >> text=not pushed by");
		await page.click(`dialog a >> text=${login}/release/${locale}:latest`);
		await page.waitForURL(/release%2F\w+[/]\d+$/);
		await settled(page);
		await page.click(`text=${button}`);
		await submit(`${login}/other`);
		await page.waitForSelector("dialog .wrong >> text=/not pushed by.*; see http/");
		assert.deepEqual(await layoutFaults(page), []);
	};
	return open(run, {login, locale, refused: response => /[/](copy|tags[/]latest)$/.test(response.url())});
}

async function keepLink(page) {
	await go(page, "/");
	await page.click(`text=Review the repository link of ${login}/linked`);
	await page.waitForSelector("#source >> text=copied image");
	assert.deepEqual(await layoutFaults(page), []);
	await page.click("text=Keep link");
	await page.click("dialog [type=submit]");
	await page.waitForSelector("#source >> text=copied image", {state: "detached"});
	await page.waitForSelector(`#source >> text=${login}/source`);
}

async function rollBack(page) {
	const openDialog = async () => {
		await go(page, `/users/${login}/packages/container/release%2Fen/versions?tag=latest`);
		await page.click("details.history summary");
		await page.click("button:text-is('Roll back')");
	};
	await openDialog();
	await submitDialog(page);
	await openDialog();
	await page.click("dialog [type=submit]");
	await page.click("dialog:has-text('Move tag anyway') >> text=Cancel");
	await page.waitForSelector("dialog .wrong >> text=its pulls would fail");
	await page.click("dialog [type=submit]");
	await page.click("text=Move tag anyway");
	await page.waitForSelector("dialog", {state: "detached"});
}

await tests({
	"the dashboard leads to the link of an earlier copy": () => open(keepLink, {login}),
	"the dialog explains refusals and links to the copy": () => copy("en", "Copy to…", "no user or organization"),
	"a rollback to a refused version must be forced": () =>
		open(rollBack, {login, refused: response => response.url().endsWith("/tags/latest")}),
	"refusals are translated": () => copy("zh", "复制到…", "无权推送"),
});
