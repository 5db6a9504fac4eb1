// Pages that stay open while the organization's owner changes the same data, or takes away the viewer's access.
// The scenarios run in order, and test_web_conflicts.py prepares their data.
import assert from "node:assert/strict";
import {clippedPlaceholders, given, go, open, redrawn, settled, tests, words} from "./client.mjs";

const {login, org, path, digests, owner, token} = given;
const SAVE = "main button:text-is('Save'):not([aria-busy])";
const SUBMIT = "dialog [type=submit]:not([aria-busy])";
const refused = answer => [403, 404, 409, 422].includes(answer.status());

/** Sends a request with the owner's token, or with `bearer`. */
async function asOwner(page, method, address, body, bearer = token) {
	const [status, text] = await page.evaluate(
		async ([url, options]) => {
			const response = await fetch(url, options);
			return [response.status, await response.text()];
		},
		[`/api/v3/${address}`, {method, credentials: "omit", headers: {Authorization: `token ${bearer}`}, body: JSON.stringify(body)}],
	);
	assert.ok(status < 300, text);
	return text && JSON.parse(text);
}

const setRole = (page, role) => asOwner(page, "PUT", `${path}/access/users/${login}`, {role});
const error = (page, where) => words(page, `${where} .wrong:not(:empty)`);

await tests({
	async "saving retention settings keeps another admin's changes"() {
		await open(
			async page => {
				const retention = body => asOwner(page, body ? "PUT" : "GET", `${path}/retention`, body);
				await go(page, `/${path}/storage`);
				await retention({protect: ["latest", "pr-0"], minimum_age: "2d"});
				await page.fill("#protect", "latest stable");
				await page.click(SAVE);
				assert.match(await error(page, "main"), /^Not saved/);
				assert.match(await words(page, "form .note"), /Protected tags: latest, pr-0$/);
				assert.equal(await page.inputValue("#protect"), "latest stable");
				assert.equal(await page.inputValue("#minimum_age"), "2d");
				assert.deepEqual((await retention()).protect, ["latest", "pr-0"]);
				await page.fill("#protect", "latest pr-0 stable");
				await page.click(SAVE);
				await page.waitForSelector(".live:text-is('Saved')");
				assert.deepEqual(await retention(), {protect: ["latest", "pr-0", "stable"], minimum_age: "2d", fixed_tags: [], rules: []});

				// A change after the preview makes the preview wrong, whichever field it affects.
				await page.click("text=Add rule");
				await page.fill("#name", "old");
				await page.fill("#tags", "pr-*");
				await page.fill("#pushed", "");
				await page.click(SUBMIT);
				assert.match(await words(page, "#newest-error"), /at least one keep condition/);
				await page.fill("#pushed", "30d");
				await page.click(SUBMIT);
				await page.waitForSelector("main :text-is('Unsaved changes')");
				assert.equal(await page.textContent(".live"), "");
				await page.click(SAVE);
				await page.waitForSelector("dialog >> text=Save rules");
				await retention({protect: []});
				await page.click(SUBMIT);
				assert.match(await error(page, "dialog"), /changed the settings after the preview/);
				assert.deepEqual((await retention()).rules, []);
				await page.click("dialog button:text-is('Cancel')");
				await page.click(SAVE);
				await page.click(SUBMIT);
				await page.waitForSelector(".live:text-is('Saved')");
				const {protect, rules} = await retention();
				assert.deepEqual([protect, rules.length], [[], 1]);
			},
			{login, refused},
		);
	},

	async "the retention form names invalid, removed and added patterns"() {
		await open(
			async page => {
				await asOwner(page, "PUT", `${path}/retention`, {protect: ["latest", "prod"]});
				await go(page, `/${path}/storage`);
				await page.fill("#minimum_age", "2 dys");
				await page.fill("#protect", "a, v[0-9]");
				await page.fill("#fixed_tags", "v* ?????????");
				await page.click(SAVE);
				assert.match(await words(page, "#protect-error"), /^Invalid pattern: v\[0-9]\. /);
				assert.equal(await page.locator("[aria-invalid]").count(), 3);
				await page.fill("#minimum_age", "1 day 12hrs");
				await page.fill("#protect", "latest");
				await page.fill("#fixed_tags", "v*");
				await page.click("button:text-is('Preview')");
				await page.waitForSelector("main >> text=would be deleted");
				assert.equal(await page.locator("[aria-invalid]").count(), 0);
				await page.click(SAVE);
				assert.match(await words(page, "dialog .note"), /removed from the protected tags: prod\s+.*added to the immutable tags: v\*$/);
				await page.click(SUBMIT);
				await page.waitForSelector(".live:text-is('Saved')");
				assert.deepEqual((await asOwner(page, "GET", `${path}/retention`)).fixed_tags, ["v*"]);
			},
			{login},
		);
	},

	async "a version that received a tag is deleted only after another confirmation"() {
		await open(
			async page => {
				const point = tag => asOwner(page, "PUT", `${path}/tags/${tag}`, {digest: given.spare});
				await go(page, `/${path}/${(await point("spare")).version_id}`);
				await page.click("button:text-is('Delete…')");
				await page.waitForSelector(SUBMIT);
				await point("production");
				await page.click(SUBMIT);
				await page.waitForSelector("dialog .note >> text=/Nothing was deleted.*: production\\./");
				await page.waitForFunction(() => document.querySelectorAll("dialog").length === 1);
				assert.match(await words(page, "dialog .effects"), /production/);
				assert.match(await page.evaluate(() => document.activeElement.textContent), /^Nothing was deleted/);
				assert.equal((await asOwner(page, "GET", `${path}/tags/production`)).digest, given.spare);
				await page.click(SUBMIT);
				await page.waitForURL(/\/versions$/);
				await settled(page);
				assert.deepEqual((await asOwner(page, "GET", `${path}/versions?state=deleted`)).map(one => one.name), [given.spare]);
			},
			{login},
		);
	},

	async "a deletion that fails in part reports the rest and can be repeated"() {
		await open(
			async page => {
				const isDeletion = url => /\/versions\/\d+$/.test(url.pathname) && url.search === "";
				const failSecond = () => {
					let deletions = 0;
					return page.route(isDeletion, route => (route.request().method() === "DELETE" && ++deletions === 2 ? route.abort() : route.continue()));
				};
				const rows = page.locator("tbody tr:has-text('part-')");
				await go(page, `/${given.many}/versions`);
				for (const [finish, left] of [[SUBMIT, 2], ["dialog button:text-is('Cancel')", 1]]) {
					await failSecond();
					for (const at of [0, 1]) await rows.nth(at).locator("[type=checkbox]").check();
					await page.click(".selection button");
					await page.click(SUBMIT);
					await page.waitForSelector("dialog >> text=1 deleted, 1 failed.");
					assert.equal(await words(page, SUBMIT), "Delete 1 version");
					assert.equal(await page.locator("dialog .effects li").count(), 1);
					await page.click(finish);
					await page.waitForFunction(
						count => [...document.querySelectorAll("tbody tr")].filter(row => row.textContent.includes("part-")).length === count,
						left,
					);
					await settled(page);
				}

				await rows.locator("[type=checkbox]").check();
				await page.click(".selection button");
				await page.waitForSelector(SUBMIT);
				await asOwner(page, "DELETE", given.many);
				await page.click(SUBMIT);
				assert.match(await error(page, "dialog"), /^The package has been deleted, or you no longer have access/);
			},
			{login, refused},
		);
	},

	async "the quota dialog keeps a concurrent change to another field"() {
		await open(
			async page => {
				await go(page, `/${given.shared}/storage`);
				await page.click("main button:text-is('Quota')");
				for (const text of ["1,5", "99999999999"]) {
					await page.fill("#size", text);
					await page.click(SUBMIT);
					await page.waitForSelector(SUBMIT);
					assert.match(await words(page, "#size-error"), /^Enter a number from 0 to 9000000/);
				}
				await page.fill("#size", "2");
				await asOwner(page, "PUT", `${given.shared}/quota`, {size: 5e9, warn_size: 1234567891, versions: 70});
				await Promise.all([redrawn(page), page.click(SUBMIT)]);
				await settled(page);
				const {size, warn_size, versions} = await asOwner(page, "GET", `${given.shared}/quota`);
				assert.deepEqual([size, warn_size, versions], [2e9, 1234567891, 70]);
				assert.doesNotMatch(await words(page), /Pushes are rejected/);
				await asOwner(page, "PUT", `${given.shared}/quota`, {versions: 1});
				await go(page, `/${given.shared}/storage`);
				assert.match(await words(page), /1 version of 1 version.*Pushes are rejected/s);
			},
			{login},
		);
	},

	async "profile forms keep a concurrent change to another field"() {
		await open(
			async page => {
				for (const [address, resource, key, value, bearer] of [
					[`/organizations/${org}-shared/settings/profile`, `orgs/${org}-shared`, "description", "Theirs", token],
					["/settings/profile", "user", "email", `${login}@example.org`, given.ownToken],
				]) {
					await go(page, address);
					await page.click(SAVE); // without edits
					await page.waitForSelector(".live:text-is('Saved')");
					await go(page, address);
					await asOwner(page, "PATCH", resource, {[key]: value}, bearer);
					await page.fill("#name", "n".repeat(400)); // rejected, not truncated
					await page.click(SAVE);
					await page.waitForSelector("#name-error:has-text('255')");
					await page.fill("#name", "Ours");
					await page.click(SAVE);
					await page.waitForSelector(".live:text-is('Saved')");
					await settled(page);
					const stored = await asOwner(page, "GET", resource, undefined, bearer);
					assert.deepEqual([stored.name, stored[key], await page.inputValue(`#${key}`)], ["Ours", value, value]);
				}
			},
			{login, refused: answer => answer.status() === 422},
		);
	},

	async "team and repository dialogs keep a concurrent change to another field"() {
		await open(
			async page => {
				const shared = `${org}-shared`;
				await asOwner(page, "POST", `orgs/${shared}/teams`, {name: "web"});
				await asOwner(page, "POST", `orgs/${shared}/repos`, {name: "web"});
				for (const [list, resource, button, input, theirs] of [
					["teams", `orgs/${shared}/teams/web`, "Edit team…", "#about", {name: "Web"}],
					["repositories", `repos/${shared}/web`, "Edit or rename", "#repo-description", {source_url: `https://git.example.org/${org}/web`}],
				]) {
					const save = async () => {
						await Promise.all([redrawn(page), page.click(SUBMIT)]);
						await settled(page);
					};
					await go(page, `/orgs/${shared}/${list}/web`);
					await page.click(`text=${button}`);
					await save(); // without edits
					await page.click(`text=${button}`);
					await page.fill(input, "Ours");
					await asOwner(page, "PATCH", resource, theirs);
					await save();
					const stored = await asOwner(page, "GET", resource);
					assert.deepEqual(stored, {...stored, ...theirs, description: "Ours"});
				}
			},
			{login},
		);
	},

	async "package settings and the robot list are readable on a phone"() {
		await open(
			async page => {
				await go(page, `/${given.shared}/settings`);
				assert.deepEqual(await clippedPlaceholders(page), []);
				await asOwner(page, "POST", `orgs/${org}-shared/robots`, {name: "ci"});
				await go(page, `/organizations/${org}-shared/settings/robots`);
				const label = await page.locator("td:text-is('No')").evaluate(cell => getComputedStyle(cell, "::before").content);
				assert.match(label, /Package creation/);
			},
			{login, viewport: {width: 360, height: 760}},
		);
	},

	async "a tag that has moved to another version is not removed"() {
		await open(
			async page => {
				const point = digest => asOwner(page, "PUT", `${path}/tags/moving`, {digest});
				await go(page, `/${path}/versions`);
				const {version_id: id} = await point(digests[1]);
				await go(page, `/${path}/${id}`);
				await page.click("[aria-label='Remove tag moving']");
				await page.waitForSelector("dialog .effect");
				await point(digests[0]);
				await page.click(SUBMIT);
				assert.match(await error(page, "dialog"), /moving now points to another version/);
				assert.equal((await asOwner(page, "GET", `${path}/tags/moving`)).digest, digests[0]);
				await asOwner(page, "DELETE", `${path}/tags/moving`);
			},
			{login, refused},
		);
	},

	async "the search finds a package by its name without the owner"() {
		await open(
			async page => {
				await go(page, `/search?q=nested/${owner}`);
				assert.match(await words(page, "tbody"), new RegExp(`${org}/nested/${owner}`));
				await page.goto(`/search?q=nested/${owner}:1`, {waitUntil: "commit"});
				await page.waitForURL(/\/\d+\?tag=1$/);
				await settled(page);
				await go(page, `/search?q=${owner}:1`);
				assert.match(await words(page, "tbody"), new RegExp(`${org}/nested/${owner}`));
				for (const q of ["%", "-:zqx", `${org}/%`, "x".repeat(1001)]) {
					await go(page, `/search?${new URLSearchParams({q})}`);
					assert.match(await words(page, "h1"), /^No results/);
				}
				await go(page, "/search?q=sha256:de81");
				assert.match(await words(page, "h1"), /^The digest is too short/);
			},
			{login},
		);
	},

	async "pages explain a moved tag, a lost role and a lost membership"() {
		await open(
			async (page, requests, context) => {
				await go(page, `/${path}/versions?tag=prod#history`);
				await page.click("button:text-is('Roll back')");
				const {version_id: id} = await asOwner(page, "PUT", `${path}/tags/prod`, {digest: digests[2]});
				await page.click(SUBMIT);
				assert.match(await error(page, "dialog"), /prod has changed since you opened this page/);
				assert.equal((await asOwner(page, "GET", `${path}/tags/prod`)).digest, digests[2]);
				await setRole(page, "read");
				await page.click(SUBMIT);
				await page.waitForSelector(`dialog :text-is('You need the write role on ${org}/app. A package admin can grant it.')`);

				await go(page, `/orgs/${org}/packages/container/package/app`);
				await page.waitForSelector(".prose .note");
				const alerts = await page.locator(".prose [role=note]").allInnerTexts();
				assert.deepEqual(alerts.map(text => text.replace(/\s+/g, " ")), ["Warning Back up first.", "Tip One"]);
				const gap = await page.locator(".prose [role=note]").evaluateAll(
					([first, second]) => second.getBoundingClientRect().top - first.getBoundingClientRect().bottom,
				);
				assert.ok(gap >= 8, `${gap} pixels between alerts`);
				assert.equal(await page.locator(".prose blockquote").count(), 2);

				const other = await context.newPage();
				await go(other, `/orgs/${org}/repositories`);
				await other.click("text=Register repository");
				await other.fill("#repo-name", "late");
				await page.route("**/blobs/*/files", async route => {
					await asOwner(other, "DELETE", `orgs/${org}/memberships/${login}`);
					await route.continue();
				}, {times: 1});
				await go(page, `/${path}/${id}?files=all`);
				assert.deepEqual(await page.locator("main .note").allInnerTexts(), [
					"Layer 1 could not be read, so the list is incomplete. The package has been deleted, or you no longer have access to it.",
				]);
				assert.equal(requests.filter(one => one.url().endsWith("/files")).length, 1);
				assert.doesNotMatch(await words(page), /No files/);
				await other.click(SUBMIT);
				assert.match(await error(other, "dialog"), new RegExp(`^You are not a member of ${org}`));

				await asOwner(page, "PUT", `orgs/${org}/memberships/${login}`, {role: "admin"});
				await go(page, `/organizations/${org}/settings/audit-log`);
				const log = await words(page, "tbody");
				assert.ok(log.includes(`${owner} pointed the tag prod of ${org}/app to ${digests[2].slice(0, 19)}`), log);
				assert.ok(log.includes(`${owner} pushed next to ${org}/app`), log);
				await context.addCookies([{name: "packhouse-language", value: "zh", url: given.url}]);
				for (const phrase of ["actr:ada", "-tag:1", "-", "actor:", "actor:a actor:b", "created:soon", "token_last_eight:1", "hashed_token:1"]) {
					await page.goto(`/organizations/${org}/settings/audit-log?${new URLSearchParams({phrase})}`);
					await settled(page);
					assert.match(await error(page, "main"), /\p{Script=Han}/u, phrase);
				}
			},
			{login, refused},
		);
	},

	async "the retention preview looks ahead by the owner's longer minimum age"() {
		await open(
			async page => {
				await asOwner(page, "PUT", `orgs/${org}-shared/retention`, {minimum_age: "3d"});
				await go(page, `/${given.shared}/storage`);
				await page.click("button:text-is('Preview')");
				await page.waitForSelector("main >> text=would be deleted");
				assert.match(await words(page), /pass the minimum age \(3 days\)/);
			},
			{login},
		);
	},
});
