// A site admin creates a cache, pulls through it, makes it a mirror and deletes it.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, redrawn, submitDialog, tests, words} from "./client.mjs";

const {login, upstream, secret} = given;
const {host, origin} = new URL(given.url);
const SETTINGS = "/organizations/hub/settings";
const PACKAGE = "/orgs/hub/packages/container";
let details;

async function pull(path) {
	const response = await fetch(`${given.url}/v2/hub/${path}`, {
		headers: {Authorization: `Bearer ${given.token}`, Accept: "application/vnd.oci.image.manifest.v1+json"},
	});
	await response.arrayBuffer();
	return response.status;
}

async function directLink(page) {
	await go(page, `/organizations/${given.failing}/settings/remotes?remote=${given.failingId}`);
	await page.click("form:has-text('Confirm access') button");
	await page.waitForSelector(".config >> text=Login rejected");
	await page.click("text=All remotes");
	await page.waitForSelector(".note >> text=Only an owner");
	assert.ok(await page.isDisabled("button:text-is('Add push rule')"));
}

async function create(page) {
	await go(page, "/settings/remotes");
	await page.click("text=Add cache");
	await page.fill("#remote-login", "hub");
	await page.selectOption("#remote-preset", "Docker Hub");
	assert.equal(await page.inputValue("#remote-url"), "https://docker.io");
	await page.selectOption("#remote-preset", "Amazon ECR");
	assert.equal(await words(page, "[for=remote-username]"), "Access key ID");
	await page.selectOption("#remote-preset", "");
	await page.fill("#remote-url", upstream);
	await page.fill("#remote-username", given.username);
	await page.keyboard.press("Escape");
	await page.click("dialog:has-text('Discard unsaved changes?') >> text=Cancel");
	await page.click("dialog [type=submit]");
	assert.match(await words(page, "#remote-password-error"), /Enter the password/);
	await page.fill("#remote-password", "wrong");
	await page.click("dialog [type=submit]");
	await page.waitForSelector("dialog:has(.note.danger:has-text('Login rejected')) >> text=Nothing was created");
	assert.equal((await fetch(`${given.url}/api/v3/users/hub`, {headers: {Authorization: `Bearer ${given.token}`}})).status, 404);
	await page.fill("#remote-password", secret);
	await page.click("text=Test connection");
	await page.waitForSelector("text=The connection works");
	await page.click("dialog summary");
	await page.fill("#remote-max_size", "1.500123");
	await page.fill("#remote-prefetch", "linux/s390x, linux/arm/v7");
	assert.equal(await page.inputValue("#remote-max_age"), "5m");
	await page.fill("#remote-max_age", "600s");
	await page.fill("#remote-keep_days", "soon");
	await page.click("dialog summary");
	await page.click("dialog [type=submit]");
	await page.waitForSelector("#remote-keep_days-error >> text=whole days");
	assert.deepEqual(await layoutFaults(page), []);
	await page.fill("#remote-keep_days", "7");
	await page.click("dialog [type=submit]");
	await page.waitForSelector("#remote-keep_days-error >> text=Add a unit");
	await page.fill("#remote-keep_days", "2w");
	await submitDialog(page);
	details = page.url();
	assert.match(await words(page), /Size limit\s+1.5\sGB\s+Used size\s+0[^]*linux\/s390x\s*linux\/arm\/v7[^]*Any signed-in user can pull through this cache/);
}

async function testAndEdit(page) {
	await page.fill("#test-image", "app:v1");
	await page.click("button:text-is('Test')");
	await page.waitForSelector(`.note.good >> text=${given.digest}`);
	await page.fill("#test-image", "app:absent");
	await page.click("button:text-is('Test')");
	await page.waitForSelector(".note.danger >> text=The test failed");
	await page.click("button:text-is('Edit')");
	assert.equal(await page.inputValue("#remote-password"), "");
	assert.ok(!(await page.content()).includes(secret));
	assert.equal(await page.inputValue("#remote-max_size"), "1.5");
	assert.deepEqual([await page.inputValue("#remote-max_age"), await page.inputValue("#remote-keep_days")], ["10m", "14d"]);
	await page.fill("#remote-max_size", "");
	const patch = page.waitForRequest(request => request.method() === "PATCH");
	await submitDialog(page);
	assert.deepEqual((await patch).postDataJSON(), {max_size: null});
}

async function usePackage(page) {
	await go(page, "/hub");
	assert.match(await words(page), new RegExp(`docker pull ${host}/hub/NAME:TAG`));
	assert.doesNotMatch(await words(page), /docker push/);
	for (const path of ["app/manifests/v1", `app/blobs/${given.layer}`, "partial/manifests/v1"]) assert.equal(await pull(path), 200);
	await go(page, `${PACKAGE}/partial/versions`);
	assert.match(await words(page, "tbody"), /kB not cached/);
	await page.click("tbody a.tag");
	await page.waitForSelector(".version-title");
	assert.match(await words(page), /kB not cached/);
	assert.doesNotMatch(await words(page), /Add tag/);
	await go(page, `${PACKAGE}/package/partial`);
	assert.match(await words(page, "tbody"), /kB not cached/);
	await go(page, `${PACKAGE}/package/app`);
	assert.match(await words(page, "aside"), new RegExp(`Cached from\\s+${new URL(upstream).host}/app`));
	await go(page, `${PACKAGE}/app/settings`);
	assert.doesNotMatch(await words(page, ".danger-zone"), /Rename|Transfer/);
	await go(page, `${SETTINGS}/audit-log`);
	assert.match(await words(page), new RegExp(`fetched v1 of hub/app from another registry[^]*added the cache of ${upstream}`));
}

async function mirror(page) {
	// Only the page sees Docker Hub's URL, so the gateway never contacts it.
	await page.route(/api.*remotes\/\d+$/, async route => {
		const response = await route.fetch();
		const remote = await response.json();
		remote.status.rests_until = new Date(Date.now() + 30000).toISOString();
		await route.fulfill({response, json: {...remote, url: "https://docker.io"}});
	});
	const configuration = async client => {
		await page.selectOption("[aria-label=Client]", client);
		return words(page, ".tidy");
	};
	await go(page, details);
	assert.match(await words(page, ".config"), /Requests resume\s+within a minute/);
	const insecure = origin.startsWith("http:") ? ", insecure = true" : "";
	assert.ok((await configuration("podman")).includes(`location = "docker.io"\nmirror = [{location = "${host}/hub"${insecure}}]`));
	assert.match(await configuration("containerd"), new RegExp(`site admin must first[^]*host."${origin}"[^]*Bearer TOKEN`));
	assert.match(await configuration("dockerd"), /must be public[^]*site admin must first[^]*SERVER_NAME/);
	assert.deepEqual(await layoutFaults(page), []);
	await page.click("text=Manage mirrors");
	assert.match(await words(page, ".part tbody tr"), new RegExp(`${given.failing}\\s+Pull rule\\s+Login rejected`));
	await page.click("text=Add mirror");
	await page.fill("#host", "docker.io");
	await page.fill("#organization", "absent");
	await page.click("dialog [type=submit]");
	assert.match(await words(page, "#organization-error"), /no organization named “absent”/);
	assert.deepEqual(await layoutFaults(page), []);
	await page.fill("#organization", given.failing);
	await submitDialog(page);
	await go(page, details);
	assert.match(await configuration("containerd"), new RegExp(`uses ${given.failing} instead of this cache(?![^]*mirror set)`));
	await page.click("text=Manage mirrors");
	await page.click("tbody summary");
	await page.click("text=Edit…");
	await page.fill("#organization", "hub");
	await page.fill("#server_name", "hub.test");
	const question = `dialog:has-text('docker.io are served from ${given.failing}.')`;
	await page.click("dialog [type=submit]");
	await page.click(`${question} >> text=Cancel`);
	await page.waitForSelector("text=The mirror was not changed");
	await page.click("dialog [type=submit]");
	await Promise.all([redrawn(page), page.click(`${question} [type=submit]`)]);
	await go(page, details);
	assert.match(await words(page, ".config"), /Mirror of\s+docker.io/);
	assert.doesNotMatch(await configuration("containerd"), /site admin/);
	assert.match(await configuration("dockerd"), /\{"registry-mirrors": \["https?:\/\/hub.test"\]\}/);
}

await tests({
	async "a cache is created, tested, used and mirrored"() {
		await open(
			async page => {
				for (const step of [directLink, create, testAndEdit, usePackage, mirror]) await step(page);
			},
			{login, refused: response => response.status() === 422 || (response.status() === 404 && response.url().includes(given.failing))},
		);
	},

	async "the pages are accessible on a phone, in Chinese"() {
		await open(
			async page => {
				for (const address of ["/admin/remotes", `${SETTINGS}/remotes`, "/admin/remotes#new", details]) {
					await go(page, address);
					assert.deepEqual(await layoutFaults(page), []);
				}
			},
			{login, viewport: {width: 360, height: 800}, colorScheme: "dark", locale: "zh-CN"},
		);
	},

	async "the mirror and the cache are deleted"() {
		await open(
			async page => {
				await go(page, "/admin/remotes");
				await page.click("tbody summary");
				await page.click("text=Remove…");
				await submitDialog(page);
				assert.doesNotMatch(await words(page), /hub\.test/);
				await page.click("tr:has(td:text-is('hub')) a");
				await page.click("button:text-is('Delete cache')");
				await page.fill("#confirm", "hub");
				await submitDialog(page);
				assert.match(await words(page), /No remotes/);
				assert.equal(await pull("app/manifests/v1"), 404);
			},
			{login},
		);
	},
});
