// An owner blocks a version from its page, and lifts the block in the list. An ambiguous tag needs a choice.
// A site admin chooses the scope.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, PASSWORD, tests} from "./client.mjs";

const {login, version, cache} = given;

function blockAndLift(locale, button, lift) {
	const run = async page => {
		await go(page, `/users/${login}/packages/container/app/${version}`);
		await page.click(`text=${button}`);
		await page.fill("#reason", "<b>malware</b>");
		await page.press("#reason", "Enter");
		await page.waitForSelector(`dialog h3 >> text=${login}/app`);
		assert.deepEqual(await layoutFaults(page), []);
		await page.click("dialog button.danger");
		await page.click("dialog:not(:has(table)) button.main");
		await page.waitForSelector(".note.danger >> text=<b>malware</b>");
		await go(page, `/users/${login}/packages/container/app/versions`);
		await page.waitForSelector("td .danger[title*=malware]");
		await go(page, "/settings/policy?view=blocks");
		assert.deepEqual(await layoutFaults(page), []);
		await page.click(`td button >> text=${lift}`);
		await page.click("dialog button.danger");
		await page.waitForSelector(".empty");
	};
	return open(run, {login, locale});
}

async function chooseImageAndCopies(page) {
	await go(page, `/organizations/${cache}/settings/policy?view=blocks`);
	await page.click("text=Block images");
	await page.fill("#images", `${cache}/app:latest\n${cache}/app:latets`);
	await page.fill("#reason", "malware");
	await page.press("#reason", "Enter");
	await page.waitForSelector(`dialog:has(table) >> text=only the packages of ${cache}`);
	await page.waitForSelector("dialog >> text=Withdrawn upstream");
	const clipped = await page.$eval("dialog table", table => table.offsetWidth > table.parentElement.offsetWidth);
	assert.equal(clipped, false);
	await page.click("dialog button.danger");
	await page.waitForSelector("dialog .wrong >> text=Choose the image");
	await page.click("dialog tr:has-text('Current') button");
	await page.waitForSelector(`dialog h3 >> text=${cache}/copy`);
	assert.deepEqual(await layoutFaults(page), []);
	await page.click("text=Add the copies");
	await page.waitForSelector("dialog >> text=Digests: 2.");
	await page.click("dialog button.danger");
	await page.waitForSelector("text=The blocks are in force");
	assert.equal(await page.textContent("dialog:not(:has(table)) pre"), `${cache}/app:latets`);
}

async function blockForSite(page) {
	await go(page, `/users/${login}/packages/container/app/${version}`);
	await page.click("text=Block…");
	await page.fill("#reason", "malware");
	assert.equal(await page.locator("[name=scope]:invalid").count(), 2);
	await page.check("text=the whole site");
	assert.deepEqual(await layoutFaults(page), []);
	await page.press("#reason", "Enter");
	await page.fill("#confirm", PASSWORD);
	await page.press("#confirm", "Enter");
	await page.waitForSelector("dialog:has(table) >> text=the whole site");
	// Other tests share the site, so the block is not stored.
	await page.route("**/api/v3/admin/policy/blocks", route => route.fulfill({json: {reverted: [], lagging: []}}));
	await page.click("dialog button.danger");
	await page.waitForSelector("text=The blocks are in force");
}

const forSiteAdmin = {
	"a version is blocked for the site": () => open(blockForSite, {login, refused: answer => answer.status() === 403}),
};

await tests(given.site_admin ? forSiteAdmin : {
	"one image of an ambiguous tag is blocked with its copies": () => open(chooseImageAndCopies, {login}),
	"a version is blocked and released": () => blockAndLift("en", "Block…", "Lift"),
	"the dialogs are translated": () => blockAndLift("zh", "封禁…", "解除"),
});
