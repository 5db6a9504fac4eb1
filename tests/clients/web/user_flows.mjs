// Common user flows: finding a pull command, deleting after a preview, restoring, bulk deletion, tags and tokens.
import assert from "node:assert/strict";
import {given, go, open, redrawn, settled, tests, words} from "./client.mjs";

const {login, org} = given;
const VERSIONS = `/orgs/${org}/packages/container/many/versions`;

const GUARDED = `/orgs/${org}/packages/container/guarded`;

/** Calls the API of the package `guarded` with the page's session. */
async function call(page, method, path, body) {
	const [status, text] = await page.evaluate(
		async ([address, options]) => {
			const response = await fetch(address, options);
			return [response.status, await response.text()];
		},
		[`/api/v3${GUARDED}/${path}`, {method, body: JSON.stringify(body)}],
	);
	assert.ok(status < 300, text);
	return text && JSON.parse(text);
}

const rows = page => page.locator("tbody tr[data-row]").count();

await tests({
	async "a search leads to a pull command that can be copied"() {
		await open(
			async page => {
				await go(page, "/");
				await page.keyboard.press("/");
				await page.keyboard.type("web");
				await page.keyboard.press("Enter");
				await page.waitForURL(/[?]q=web/);
				await settled(page);
				await page.click(`main a[href="/orgs/${org}/packages/container/package/web"]`);
				await settled(page);
				await page.click(".pull .copy");
				const copied = () => page.evaluate(() => navigator.clipboard.readText());
				assert.equal(await copied(), `docker pull ${new URL(given.url).host}/${org}/web:1.2.0`);
				await page.selectOption("[aria-label=Client]", "digest");
				await page.click(".pull .copy");
				assert.match(await copied(), /\/web@sha256:[0-9a-f]{64}$/);
				await page.reload();
				await settled(page);
				assert.match(await words(page, ".pull code"), /@sha256:/);
			},
			{login, permissions: ["clipboard-write", "clipboard-read"]},
		);
	},

	async "repository and creator filters work and are kept in the URL"() {
		await open(
			async page => {
				await go(page, `/${org}?sort=updated`);
				assert.match(await words(page, "tr:has-text('plain')"), /^plain\s+Private\s+v1\s+\d+\sB\s/);
				await page.fill("[name=repository]", "hostile");
				await page.press("[name=repository]", "Enter");
				await page.waitForURL(url => url.searchParams.get("repository") === `${org}/hostile`);
				await settled(page);
				assert.equal(await rows(page), 1);
				await page.fill("[name=creator]", given.stranger);
				await page.press("[name=creator]", "Enter");
				await page.waitForSelector("text=No matching packages");
				await page.reload();
				await settled(page);
				assert.equal(await page.inputValue("[name=repository]"), `${org}/hostile`);
				assert.equal(await page.inputValue("[name=creator]"), given.stranger);
				await page.click("text=Clear filters");
				await page.waitForURL(`${given.url}/orgs/${org}/packages`);
				await settled(page);
				assert.ok((await rows(page)) > 5);
			},
			{login},
		);
	},

	async "a tag is found among 10,000"() {
		await open(
			async page => {
				await go(page, `/orgs/${org}/packages/container/package/crowd`);
				await page.click("text=All tags and versions");
				await settled(page);
				assert.match(await words(page, "[aria-label='Version filters']"), /Tags\s+1,000\+\s+All versions\s+\d/);
				assert.equal(await rows(page), 30);
				await page.fill(".find input", ".42.17");
				await page.press(".find input", "Enter");
				await page.waitForURL(/q=/);
				await settled(page);
				assert.match(await words(page, "tbody"), /^\s*1\.42\.17\s/);
				assert.equal(await rows(page), 1);
				await page.click("tbody a");
				await page.waitForURL(/[/]crowd[/]\d+[?]tag=/);
				await settled(page);
				assert.match(await words(page, ".command"), /[/]crowd:1\.42\.17$/);
			},
			{login},
		);
	},

	async "a deletion is previewed and can be undone"() {
		await open(
			async page => {
				await go(page, `${VERSIONS}?tag=v09`);
				await page.check("tbody input");
				await page.click(".selection button");
				assert.match(await words(page, "dialog"), /Will be deleted \(1\)\s+v09/);
				await page.click("dialog >> text=Cancel");
				await page.reload();
				await settled(page);
				await page.check("tbody input");
				await page.click(".selection button");
				await page.dblclick("dialog >> text=Delete 1 version");
				await page.waitForSelector("text=No tag contains");
				await page.click("text=Deleted");
				await settled(page);
				assert.match(await words(page, "tbody"), /v09/);
				await page.click("tbody >> text=Restore");
				await page.waitForSelector("text=No deleted versions");
				await go(page, `${VERSIONS}?tag=v09`);
				assert.equal(await rows(page), 1);
			},
			{login},
		);
	},

	async "cleaning up deletes what the preview has shown"() {
		await open(
			async page => {
				await go(page, VERSIONS);
				await page.click("text=Clean up");
				await page.check("dialog [value=tags]");
				await page.fill("#tags", "v0*");
				await page.fill("#older", "0");
				await page.fill("#keep", "8");
				await page.click("dialog >> text=Delete these");
				assert.match(await words(page, "dialog .wrong"), /Run a complete preview/);
				await page.click("button:text-is('Preview')");
				await page.waitForSelector(".effects");
				assert.match(await words(page, ".effects"), /Will be deleted \(2\)/);
				// It stands there for a second. After a standstill timers run in their order, but frames may come late.
				const reloaded = redrawn(page),
					told = page.waitForFunction(() => /2 versions deleted/.test(document.body.innerText), null, {
						polling: 10,
					});
				await page.click("dialog >> text=Delete these");
				await Promise.all([told, reloaded]);
				await settled(page);
				await go(page, `${VERSIONS}?view=deleted`);
				assert.equal(await rows(page), 2);
				await page.click("text=Purge now");
				await page.fill("#confirm", "many");
				await page.click("dialog [type=submit]");
				await page.waitForFunction(() => document.querySelectorAll("tbody tr").length === 1);
			},
			{login},
		);
	},

	async "cleaning up keeps an image that matches only after the preview"() {
		await open(
			async page => {
				await go(page, `${GUARDED}/versions`);
				await page.click("text=Clean up");
				await page.check("dialog [value=tags]");
				await page.fill("#tags", "pr-*");
				await page.fill("#older", "0");
				await page.fill("#keep", "2");
				await page.click("button:text-is('Preview')");
				assert.match(await words(page, ".effects"), /Will be deleted \(1\)\s+pr-1$/);
				// Another image now matches the pattern, so pr-2 is no longer among the newest two.
				await call(page, "PUT", "tags/pr-4", {digest: (await call(page, "GET", "tags/next")).digest});
				await call(page, "DELETE", "tags/next");
				await Promise.all([redrawn(page), page.click("dialog >> text=Delete these")]);
				const deleted = await call(page, "GET", "versions?state=deleted");
				assert.deepEqual(
					deleted.map(one => one.metadata.container.tags),
					[["pr-1"]],
				);
			},
			{login},
		);
	},

	async "deleting selected images needs an explicit choice for held and protected ones"() {
		await open(
			async (page, requests) => {
				await go(page, `${GUARDED}/versions`);
				await call(page, "PUT", "holds/production", {digests: [(await call(page, "GET", "tags/held")).digest]});
				await call(page, "PUT", "retention", {protect: ["stable"]});
				for (const tag of ["held", "stable", "pr-3"]) await page.check(`tbody tr:has-text('${tag}') input`);
				await page.click(".selection button");
				const warning = await words(page, "dialog .content [role=alert]");
				assert.match(warning, /^Warning: held or protected \(2\)/);
				assert.match(warning, /held held by a cluster/);
				assert.match(warning, /stable has a protected tag/);
				assert.match(await words(page, "dialog"), /signatures remain.*Will be deleted \(1\)/s);
				const submit = page.locator("dialog button[type=submit]");
				await page.check("dialog #force");
				assert.match(await words(page, "dialog"), /Will be deleted \(3\).*Delete 3 versions$/s);
				await page.uncheck("dialog #force");
				assert.match(await words(page, "dialog"), /Will be deleted \(1\).*Delete 1 version$/s);
				await Promise.all([redrawn(page), submit.click()]);
				await settled(page);
				const deletions = requests.filter(one => one.method() === "DELETE" && !one.url().includes("dry_run"));
				assert.deepEqual(deletions.map(one => new URL(one.url()).search), [""]);

				for (const tag of ["held", "stable"]) await page.check(`tbody tr:has-text('${tag}') input`);
				await page.click(".selection button");
				assert.ok(await submit.isDisabled());
				await page.check("dialog #force");
				await submit.click();
				await page.waitForSelector("tbody tr:has-text('stable')", {state: "detached"});
			},
			{login, refused: answer => answer.status() === 403},
		);
	},

	async "removing a protected tag asks whether to force it"() {
		await open(
			async page => {
				await go(page, `${GUARDED}/versions`);
				await call(page, "PUT", "retention", {protect: ["pr-2"]});
				await go(page, `${GUARDED}/${(await call(page, "GET", "tags/pr-2")).version_id}`);
				await page.click("[aria-label='Remove tag pr-2']");
				await page.waitForSelector("dialog >> text=protected tag (pr-2)");
				assert.doesNotMatch(await words(page, "dialog:has-text('Delete anyway')"), /force=true|--force/);
				await Promise.all([redrawn(page), page.click("dialog button:text-is('Delete anyway')")]);
				assert.deepEqual((await call(page, "GET", "tags")).map(one => one.name), ["pr-4"]);
			},
			{login, refused: answer => answer.status() === 403},
		);
	},

	async "a stopped preview does not allow deletion"() {
		await open(
			async page => {
				await go(page, VERSIONS);
				await page.route("**/versions/delete", async route => {
					const response = await route.fetch();
					await page.click("dialog >> text=Stop");
					await route.fulfill({response, json: {...(await response.json()), cursor: "1.0.0.0"}});
				});
				await page.click("text=Clean up");
				await page.check("dialog [value=tags]");
				await page.fill("#tags", "v1*");
				await page.fill("#older", "0");
				await page.click("button:text-is('Preview')");
				await page.waitForSelector(".effects");
				await page.click("dialog >> text=Delete these");
				assert.match(await words(page, "dialog .wrong"), /Run a complete preview/);
				await go(page, `${VERSIONS}?tag=v10`);
				assert.equal(await rows(page), 1);
			},
			{login},
		);
	},

	async "a tag is added and removed"() {
		await open(
			async page => {
				await go(page, `/orgs/${org}/packages/container/package/web`);
				await page.click("tbody >> text=1.2.0");
				await page.waitForURL(/\/web\/\d+[?]tag=/);
				await settled(page);
				assert.match(await words(page, "aside"), /Pulls in the last 30 days\s+47\s/);
				assert.equal(await page.locator("aside rect").count(), 30);
				assert.match(await page.locator("aside table").textContent(), / \d\d?7[A-Z][a-z]{2} \d\d?40$/);
				await page.click("text=Add tag");
				await page.fill("#tag", "stable");
				await page.press("#tag", "Enter");
				await page.waitForSelector(".chips >> text=stable");
				await settled(page);
				await page.click("[aria-label='Remove tag stable']");
				await page.click("dialog [type=submit]");
				await page.waitForSelector(".chips >> text=stable", {state: "detached"});
				await settled(page);
				await page.click(".chips >> text=1.2.0");
				await page.waitForSelector("text=History of 1.2.0");
				await settled(page);
				assert.match(await words(page, "section"), new RegExp(`Set to [0-9a-f]{12}\\s+${login}`));
			},
			{login},
		);
	},

	async "a token is created, used and revoked"() {
		await open(
			async page => {
				await go(page, "/settings/tokens/new?scopes=read:packages&description=build-3");
				assert.equal(await page.inputValue("#note"), "build-3");
				assert.match(await words(page, ".sentence"), /Permissions: Pull\. Applies to: All accessible packages/);
				await page.fill("[name=places]", `${org}/web`);
				assert.match(await words(page, ".sentence"), new RegExp(`Applies to: ${org}/web`));
				await page.click("text=Create token");
				const token = await page.inputValue(".secret");
				assert.match(token, /^ph_/);
				const asked = () =>
					fetch(`${given.url}/api/v3/orgs/${org}/packages/container/web`, {
						headers: {Authorization: `Bearer ${token}`},
					});
				assert.equal((await asked()).status, 200);
				await page.click(".made .copy");
				await page.click("tr:has-text('build-3') >> text=Revoke");
				await page.click("dialog >> text=Revoke >> nth=-1");
				await page.waitForSelector("tr:has-text('build-3')", {state: "detached"});
				assert.equal((await asked()).status, 401);
				assert.doesNotMatch(page.url(), /ph_/);

				const create = ([note, headers]) =>
					fetch("/api/v3/user/tokens", {
						method: "POST",
						headers,
						credentials: headers ? "omit" : "include",
						body: JSON.stringify({note, scopes: ["user"]}),
					}).then(response => response.json());
				const parent = await page.evaluate(create, ["build-4"]);
				for (let i = 0; i < 40; i++)
					await page.evaluate(create, ["offspring", {Authorization: `Bearer ${parent.token}`}]);
				await go(page, "/settings/tokens");
				await page.click("tr:has-text('build-4') >> text=Revoke");
				await page.waitForSelector("dialog:has-text('are revoked with it (40)') li:has-text('offspring')");
				assert.ok(await page.$eval("dialog", one => one.scrollHeight <= one.clientHeight), "the dialog scrolls");
				await page.click("dialog [type=submit]");
				await page.waitForSelector("tr:has-text('offspring')", {state: "detached"});
			},
			{login, permissions: ["clipboard-write", "clipboard-read"]},
		);
	},
});
