// The previews of a pull policy, a deletion and a block say what will happen.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, submitDialog, tests, words} from "./client.mjs";

const {login, org} = given;
const PACKAGES = `/orgs/${org}/packages/container`;

async function enforcePolicy(page) {
	await go(page, `${PACKAGES}/many/policy`);
	await page.selectOption("#mode", "enforce");
	await page.click("main [type=submit]");
	assert.match(await words(page, "dialog .note"), new RegExp(`The policy of ${org} still refuses 10 images`));
	assert.equal(await page.locator("dialog .note.good").count(), 0);
	assert.match(await words(page, "dialog tbody tr"), /v5.*Running in production/s);
	await page.click("text=Show 2 more");
	assert.equal(await page.locator("dialog tbody tr").count(), 10);
	assert.equal(await page.isVisible("dialog >> text=/Show .* more/"), false);
	assert.deepEqual(await layoutFaults(page), []);
}

async function cleanUp(page) {
	const preview = async expected => {
		await page.click("dialog button:text-is('Preview')");
		await page.locator("dialog [aria-live]").getByText(expected).waitFor();
	};
	await go(page, `${PACKAGES}/app/versions`);
	await page.click("text=Clean up");
	await page.fill("#older", "");
	await page.fill("#tags", "b1");
	await preview("Will be deleted (1)");
	assert.equal(await words(page, "dialog .effects li"), "b1");
	await page.check("[name=which][value=untagged]");
	assert.equal(await page.inputValue("#tags"), "");
	await page.check("[name=which][value=tags]");
	await preview(/^Enter a tag pattern/);
	await page.fill("#tags", "b/[1]");
	await preview(/^Enter up to 20 tag patterns/);
}

async function deleteAll(page) {
	await go(page, `${PACKAGES}/app/versions`);
	for (const box of await page.locator("tbody tr:has(.chip) input").all()) await box.check();
	await page.click(".selection button");
	assert.match(await words(page, "dialog"), /Will be deleted \(3\).*c1 last tagged version.*Delete 3 versions/s);
	await submitDialog(page);
}

async function blockPlatform(page) {
	await go(page, `${PACKAGES}/multi/${given.version}?platform=linux/arm64`);
	await page.click("text=Block…");
	await page.check("dialog label:has-text('All platforms')");
	assert.equal(await page.inputValue("#images"), given.index);
	await page.click("dialog button:text-is('Cancel')");
	await page.click("text=Block…");
	await page.fill("#reason", "malware");
	assert.deepEqual(await layoutFaults(page), []);
	await page.press("#reason", "Enter");
	await page.waitForSelector("dialog table");
	assert.deepEqual(await page.locator("dialog td .detail").allInnerTexts(), ["linux/amd64, linux/arm64", "linux/arm64"]);
	await page.click("dialog button.danger");
	await page.waitForSelector("text=The blocks are in force");
}

async function confirmations(page) {
	const confirm = async (address, button, effect) => {
		await go(page, address);
		await page.click(button);
		assert.match(await words(page, "dialog .effect"), effect);
		await page.click("dialog button:text-is('Cancel')");
	};
	const policy = `/organizations/${org}/settings/policy`;
	await confirm(policy, "button:text-is('Delete policy')", /10 tags become available/);
	await confirm(`${policy}?view=blocks`, "td button:text-is('Lift')", /1 tag becomes available.*multi:1/s);
	await go(page, `${PACKAGES}/app/versions`);
	const version = await page.getAttribute("tbody tr:has(.chip) a", "href");
	await confirm(version, "[aria-label='Remove tag c1']", /app:c1/);
}

await tests({
	"a policy's preview names the policy that still refuses, and lists every image": () => open(enforcePolicy, {login}),
	"a typed pattern applies, and a wrong one is explained": () =>
		open(cleanUp, {login, refused: answer => answer.status() === 422}),
	"the preview of a deletion keeps the last tagged version": () => open(deleteAll, {login}),
	"the selected platform is blocked": () => open(blockPlatform, {login}),
	"removing a policy, a block or a tag shows its effect": () => open(confirmations, {login}),
});
