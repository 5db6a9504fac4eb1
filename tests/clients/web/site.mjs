// Registry-wide pages: help, search and administration.
import assert from "node:assert/strict";
import {given, go, open, PASSWORD, redrawn, settled, tests, words} from "./client.mjs";

const {admin, login, org} = given;
const host = new URL(given.url).host;

/** Opens the disks page. Disks appear unreachable for a moment after the machine has stalled. */
async function goToDisks(page) {
	for (let tries = 0; tries < 100; tries++) {
		await go(page, "/admin");
		if (/Storage daemons\s+3 of 3 online/.test(await words(page))) return;
	}
	assert.fail(`not all disks answer: ${await words(page)}`);
}

await tests({
	async "help shows personalized commands, and API errors link to it"() {
		await open(
			async page => {
				await go(page, "/");
				await page.click(".sections >> text=Help");
				await settled(page);
				assert.match(await words(page, "#log-in"), new RegExp(`docker login ${host} -u ${login}\n`));
				assert.equal(await page.getAttribute("#log-in a:text-is('Install the client')", "href"),
					"/docs/command-line.md#installing-the-client");
				assert.match(await words(page, "#limits"), /Maximum layer size\s+275\sGB/);
				const refusal = await (await fetch(`${given.url}/api/v3/user`)).json();
				await go(page, refusal.documentation_url);
				assert.match(await words(page, ".here"), /401\s+Send Authorization: Bearer/);
				await go(page, "/help#status-418");
				await page.waitForSelector("#errors.here");
			},
			{login},
		);
	},

	async "search finds packages, people and organizations, and completes names"() {
		await open(
			async page => {
				await go(page, "/");
				await page.fill(".search input", org);
				await page.press(".search input", "Enter");
				await page.waitForURL(/search/);
				await settled(page);
				assert.match(await words(page, ".accounts"), new RegExp(`${org}\\s*organization`));
				await page.fill(".search input", `${org}/we`);
				await page.waitForSelector(`#search-found >> text="${org}/web"`);
				await page.press(".search input", "Enter");
				await page.waitForURL(/search.*we$/);
				await settled(page);
				assert.match(await words(page, "tbody"), new RegExp(`^${org}/web`));
				await go(page, "/search?q=<b>nothing</b>");
				assert.match(await words(page), /No results for “<b>nothing<\/b>”/);
				await go(page, `/search?q=${encodeURIComponent("软".repeat(200))}`);
				assert.match(await words(page), /No results for/);
				await page.goto(`/search?q=${org}/web`);
				await page.waitForURL(/package\/web$/);
				await settled(page);
			},
			{login},
		);
		await open(async page => {
			await go(page, `/search?q=${org}/`);
			assert.match(await words(page, "tbody"), new RegExp(`^${org}/web\\s+Public[^/]*$`));
		});
	},

	async "lost layers do not count as replicated"() {
		await open(
			async page => {
				await page.route("**/manage/v1/storage?*", async route => {
					const response = await route.fetch();
					await route.fulfill({response, json: {...(await response.json()), lost_blobs: 118}});
				});
				await goToDisks(page);
				assert.match(await words(page), /All layers except the lost ones/);
			},
			{login: admin},
		);
	},

	async "only site admins can open the administration pages"() {
		await open(
			async page => {
				await goToDisks(page);
				for (const [section, address] of [
					["Identity providers", "issuers"],
					["All packages", "packages"],
					["Audit log", "audit-log"],
				]) {
					await page.click(`.side >> text=${section}`);
					await page.waitForURL(`${given.url}/admin/${address}`);
					await settled(page);
				}
				await page.fill("[name=phrase]", `actor:${admin} action:user.elevate`);
				await page.press("[name=phrase]", "Enter");
				await page.waitForURL(/phrase=/);
				await settled(page);
				assert.match(await words(page, "tbody"), new RegExp(`${admin} confirmed access`));
				const [file] = await Promise.all([page.waitForEvent("download"), page.click("text=Export results")]);
				assert.equal(file.suggestedFilename(), "audit-log.ndjson");
			},
			{login: admin},
		);
		await open(
			async page => {
				await go(page, "/admin");
				assert.match(await words(page), /Page not found/);
				assert.equal(await page.locator("text=Administration").count(), 0);
			},
			{login},
		);
	},

	async "a disk state change shows its plan or its error before confirmation"() {
		await open(
			async page => {
				await page.route("**/manage/v1/storage?*", async route => {
					const response = await route.fetch(),
						storage = await response.json();
					storage.nodes[0].state = "draining"; // here each disk is needed, and the API lets none leave
					await route.fulfill({response, json: storage});
				});
				await goToDisks(page);
				await page.click("tr:has-text('storage-2') summary");
				await page.click("tr:has-text('storage-2') >> button:text-is('Drain')");
				await page.waitForSelector("dialog .wrong >> text=storage daemons than replicas");
				assert.ok(await page.isDisabled("dialog [type=submit]"));
				await page.click("dialog >> text=Cancel");
				assert.match(await words(page, "tr:has-text('storage-1')"), /Draining/);
				await page.click("tr:has-text('storage-1') summary");
				await page.click("tr:has-text('storage-1') >> text=Return to service");
				await page.waitForSelector("dialog >> text=No data needs to be copied");
				const changed = page.waitForResponse(answer => /storage-1$/.test(answer.url()));
				await Promise.all([redrawn(page), page.click("dialog [type=submit]")]);
				assert.equal((await changed).status(), 200);
				await settled(page);
			},
			{login: admin, refused: answer => answer.status() === 409},
		);
	},

	async "a user is created, sets a password and is suspended"() {
		const name = `new-${login}`;
		await open(
			async page => {
				await go(page, "/admin/users");
				await page.click("text=New user");
				await page.fill("#user-login", name);
				await page.click("text=Create user");
				const link = await words(page, "dialog code");
				await open(async other => {
					await go(other, link);
					await other.fill("#new", PASSWORD);
					await other.fill("#again", PASSWORD);
					await other.click("form.card button");
					await other.waitForSelector(".commands");
				});
				await Promise.all([redrawn(page), page.click("dialog >> text=Close")]);
				await go(page, `/admin/users?q=${name}`);
				await page.click("tbody summary");
				await page.click("tbody >> text=Suspend");
				await page.click("dialog >> text=Suspend >> nth=-1");
				await page.waitForSelector("tbody >> text=suspended");
			},
			{login: admin},
		);
		await open(
			async page => {
				await go(page, "/login");
				await page.fill("#login", name);
				await page.fill("#password", PASSWORD);
				await page.click("form.card button");
				await page.waitForSelector("text=This account is suspended");
			},
			{refused: answer => answer.status() === 401},
		);
	},

	async "elevation asks for the password again, also during an action"() {
		const message = "moving disks";
		await open(
			async page => {
				let old = true;
				await page.route("**/api/v3/session", async route => {
					const response = await route.fetch(),
						state = await response.json();
					if (old) state.user.elevation = {expires_at: null, needs_password: true};
					await route.fulfill({response, json: state});
				});
				await go(page, "/admin");
				await page.fill("#confirm", PASSWORD);
				old = false;
				await page.click("main button.main");
				await page.waitForSelector("text=Turn on read-only mode");
				await settled(page);
				old = true;
				await page.route("**/manage/v1/read-only", route => route.fulfill({status: 403, json: {}}), {
					times: 1,
				});
				await page.click("text=Turn on read-only mode");
				await page.fill("#message", message);
				await page.click("dialog >> text=Turn on read-only mode >> nth=-1");
				await page.fill("#confirm", PASSWORD);
				old = false;
				await page.click("dialog button.main >> nth=-1");
				await page.waitForSelector(`.notice >> text=${message}`);
				await settled(page);
				await page.click("button:text-is('Turn off')");
				await page.click("dialog button:text-is('Turn off')");
				await page.waitForSelector("text=Turn on read-only mode");
				assert.equal(await page.locator(".notice").count(), 0);
			},
			{login: admin, refused: answer => answer.status() === 403},
		);
	},
});
