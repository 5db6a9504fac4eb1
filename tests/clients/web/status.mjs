// The status of an image on each page that shows the image, and the images that wait in a cache.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, settled, submitDialog, tests, words} from "./client.mjs";

const {login, org, ids, reason, admin, cache} = given;
const PACKAGES = `/orgs/${org}/packages/container`;
const versionPage = name => `${PACKAGES}/${name}/${ids[name]}`;

async function visit(page, address, pattern, selector = "main") {
	await go(page, address);
	assert.match(await words(page, selector), pattern);
}

async function lists(page) {
	for (const address of [`/orgs/${org}/packages`, `/orgs/${org}/security?view=images`, `/${org}`]) {
		await visit(page, address, /Blocked/);
		const marks = await page.locator("tbody a.mark").allInnerTexts();
		assert.deepEqual([...new Set(marks)].sort(), ["Blocked", "Exempted", "Held", "Partly scanned", "Refused"]);
	}
	await visit(page, "/search?q=:latest", /blocked:latest\s+Blocked/, ".found-images");
	assert.deepEqual(await layoutFaults(page), []);
	await visit(page, `${PACKAGES}/package/blocked`, new RegExp(`Use this image[^]*is blocked[^]*${reason}[^]*docker pull`));
	await visit(page, `${PACKAGES}/blocked/versions?tag=latest#history`, /Blocked[^]*Deleted/, ".history");
	assert.equal(await page.locator("text=Roll back").count(), 0);
	await visit(page, `${PACKAGES}/package/good`, /docker pull \S+@sha256:\w+\s+docker pull \S+:latest/);
}

async function reports(page) {
	await visit(page, versionPage("exempt"), /has an exception[^]*Reason: vendor image\s+Change the policy/);
	assert.doesNotMatch(await words(page), /Passed|Exempt this version/);
	await visit(page, versionPage("excepted"), /Exempted$/m, ".version-title");
	await visit(page, `${versionPage("mixed")}?tab=vulnerabilities`, /linux\/arm64\s+Scan failed\s+linux\/amd64\s+1 critical/, "#trust");
	await visit(page, `${await page.$eval("#trust dt a", link => link.pathname)}?tab=attachments`, /Attachments of the index/);
	await page.route("**/api/v3/orgs/*/policy", async route =>
		route.fulfill({json: {...(await (await route.fetch()).json()), pending: true}}), {times: 1});
	await visit(page, `/organizations/${org}/settings/policy`, /still checking versions/);
}

async function askOwner(page) {
	await visit(page, versionPage("blocked"), /Only an owner of/, ".note.danger");
	await go(page, versionPage("good"));
	await page.click("text=Block…");
	assert.match(await words(page, "dialog"), /Only an owner of/);
}

async function liftAndBlock(page) {
	await visit(page, versionPage("blocked"), new RegExp(reason), ".note.danger");
	assert.deepEqual(await layoutFaults(page), []);
	await page.click("text=Add tag");
	assert.match(await words(page, "dialog .note"), /is blocked/);
	await page.click("dialog button:text-is('Cancel')");
	await page.click("text=Lift block…");
	await page.waitForSelector("dialog .effect");
	await submitDialog(page);
	await page.click("text=Block…");
	await page.fill("#reason", "   ");
	await page.press("#reason", "Enter");
	await page.waitForSelector("#reason[aria-invalid]");
	await page.fill("#reason", reason);
	await page.press("#reason", "Enter");
	await page.click("dialog:has(table) button:text-is('Cancel')");
	assert.equal(await page.inputValue("#reason"), reason);
	await page.press("#reason", "Enter");
	await page.click("dialog button.danger");
	await page.click("text=Show or lift blocks");
	await page.waitForSelector("td button:text-is('Lift')");
}

async function exceptOnPlatform(page) {
	await visit(page, `${versionPage("mixed")}?tab=vulnerabilities&platform=linux/amd64`, /CVE-2030-1/, "#verdict");
	await page.click("tbody >> text=Add an exception");
	await page.fill("#exception-reason", "unused");
	await submitDialog(page);
	await page.waitForSelector("#verdict:has-text('CVE-2030-1')", {state: "detached"});
}

async function waiting(page) {
	await visit(page, `/${cache}`, /2 images are waiting in the cache[^]*latest\s+Update waiting/);
	await visit(page, await page.getAttribute(".attention a:has-text('waiting')", "href"),
		/Waiting images \(2\)[^]*app:latest\s+Waiting[^]*app:latest\s+Blocked/, "#waiting");
	assert.deepEqual(await layoutFaults(page), []);
	await page.click("#waiting a.name");
	await settled(page);
	await page.waitForSelector("text=Release now");
}

const forCache = {"the overview counts the waiting images, and the cache lists them": () => open(waiting, {login})};
const forAdmin = {"an admin of a package learns whom to ask": () => open(askOwner, {login})};

await tests(cache ? forCache : admin ? forAdmin : {
	"lists, histories and pull commands show the status": () => open(lists, {login}),
	"a version explains exceptions and failed platforms": () => open(reports, {login}),
	"an exception on a platform's report changes the verdict of the index": () => open(exceptOnPlatform, {login}),
	"a block is lifted and added on the version's page": () => open(liftAndBlock, {login}),
});
