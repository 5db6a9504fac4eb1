// Maintenance mode, and pages that depend on the viewer's account. `given.step` selects the scenario.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, PASSWORD, reloadUntil, review, settled, tests, words} from "./client.mjs";

const {step, org, login} = given;

async function submitPassword(page, name) {
	await page.fill("#login", name);
	await page.fill("#password", PASSWORD);
	await page.click("form.card button");
}

async function endMaintenance(page) {
	await go(page, "/docs/");
	assert.match(await words(page, ".notice"), /down for maintenance/);
	await reloadUntil(page, "/", /down for maintenance\s+Back at <b>noon/); // each worker learns of the mode by itself
	assert.deepEqual(await layoutFaults(page), []);
	await page.click("main a[href='/admin']");
	await page.waitForURL("**/login?*");
	assert.match(await words(page, ".notice"), /down for maintenance.*Back at <b>noon/);
	await submitPassword(page, given.admin);
	await page.waitForSelector(".health:not(.good) >> text=Maintenance mode is on");
	assert.deepEqual(await layoutFaults(page), []);
	await page.click(".health + section button:text-is('Turn off')");
	await page.click("dialog [type=submit]");
	await page.locator(".notice").waitFor({state: "detached"});
	await settled(page);
	assert.doesNotMatch(await words(page), /Maintenance mode is on/);
}

async function suspendedUser(page) {
	await go(page, "/login");
	await submitPassword(page, given.suspended);
	await page.waitForSelector("text=This account is suspended");
}

async function adminWithoutElevation(page) {
	await go(page, `/orgs/${org}/people`);
	await page.click("form.card button");
	await page.waitForSelector(`[data-row] >> text=${login}`);
}

async function auditor(page) {
	await go(page, "/");
	assert.match(await words(page), /You are an auditor/);
	assert.doesNotMatch(await words(page), /Push an image/);
	await go(page, `/orgs/${org}/packages/container/app/settings`);
	assert.match(await words(page), /As an auditor/);
	await page.fill("#explained", login);
	await page.press("#explained", "Enter");
	await page.waitForSelector(`#why >> text=owner of ${org}`);
}

async function ownerWithoutPassword(page) {
	await page.route("**/api/v3/user", route => route.fulfill({json: {login, has_password: false}}));
	await go(page, "/settings/security");
	assert.match(await words(page), /no local password/);
	assert.equal(await page.locator("main [type=password]").count(), 0);
	await go(page, `/orgs/${org}/repositories/web`);
	await page.click("button:text('Transfer repository')");
	await page.selectOption("#new-owner", login);
	await review(page);
	await page.fill("dialog #confirm", "web");
	await page.click("dialog [type=submit]");
	await page.waitForURL("**/settings/repositories/web");
	await settled(page);
}

const refused = response => [401, 403, 404, 503].includes(response.status());
await tests(step === "maintenance" ? {maintenance: () => open(endMaintenance, {refused})} : {
	"a suspended user learns why": () => open(suspendedUser, {refused}),
	"People asks a site admin to elevate": () => open(adminWithoutElevation, {login: given.admin, refused}),
	"an auditor checks access": () => open(auditor, {login: given.auditor, refused}),
	"an owner without a password transfers a repository": () => open(ownerWithoutPassword, {login, refused}),
});
