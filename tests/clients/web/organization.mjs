// The pages of an organization, as seen by owners, members and non-members.
import assert from "node:assert/strict";
import {readFile} from "node:fs/promises";
import {given, go, layoutFaults, open, redrawn, settled, tests, words} from "./client.mjs";

const {login, house, stranger} = given;
const PEOPLE = `/orgs/${house}/people`,
	TEAMS = `/orgs/${house}/teams`,
	SETTINGS = `/organizations/${house}/settings`;

const isNoMember = response => response.status() === 404 && response.url().includes("/memberships/");

/** Performs the action, and waits until the list is redrawn. */
async function andAgain(page, act) {
	await act();
	await page.waitForSelector("dialog", {state: "detached"});
	await settled(page);
}

/** Grants roles on the pages of the robot ci and of a team, and exports the robot's access. */
async function reviewAccess(page) {
	for (const [path, pattern] of [[`${SETTINGS}/robots?robot=ci`, "*"], [`${TEAMS}/${given.team}`, "future/*"]]) {
		await go(page, path);
		await page.click("text=Add role");
		await page.fill("#pattern", pattern);
		await andAgain(page, () => page.click("dialog button[type=submit]"));
		await page.waitForSelector(`table.access code:text-is('${house}/${pattern}')`);
	}
	await page.click("tr:has-text('future/*') button");
	await andAgain(page, () => page.click("dialog button[type=submit]"));
	await go(page, PEOPLE);
	await page.click(`tr a[href$='access?user=${login}']`);
	await page.waitForSelector(`table.access :text('admin: owner of ${house}')`);
	await page.fill("[name=user]", "");
	await page.fill("[name=robot]", `${house}+ci`);
	await Promise.all([redrawn(page), page.click("button:text-is('Filter')")]);
	const exported = async format => {
		const [file] = await Promise.all([page.waitForEvent("download"), page.click(`text=Export ${format}`)]);
		return readFile(await file.path(), "utf8");
	};
	const lines = (await exported("CSV")).trim().split("\r\n"),
		entries = JSON.parse(await exported("JSON"));
	assert.ok(lines[1].startsWith(`"${house}","","*","robot","${house}+ci","read"`), lines[1]);
	assert.equal(lines.length, entries.length + 1);
	await page.route(/effective-access/, route => route.fulfill({status: 500, json: {message: "broken"}}), {times: 1});
	await page.click("text=Export CSV");
	await page.waitForSelector("text=The export failed, and no file was saved");
	let pagesLeft = 4;
	await page.route(/effective-access/, route => route.fulfill({
		json: Array(4000).fill(entries[0]),
		headers: --pagesLeft > 0 ? {Link: '<?after=more>; rel="next"'} : {},
	}), {times: pagesLeft});
	await page.route(/effective-access/, route => route.fulfill({status: 429, json: {message: "wait"}}), {times: 1});
	assert.equal((await exported("CSV")).trim().split("\r\n").length, 16001);
	await go(page, `/orgs/${house}/packages/container/${encodeURIComponent(entries[1].package)}/settings`);
	await page.click("text=List everyone with access");
	await page.waitForSelector(`table.access :text-is('${house}+ci')`);
	await page.waitForSelector("table.access strong:text-is('Owners')");
	await page.click("text=List each person");
	await page.waitForSelector(`table.access strong:text-is('${login}')`);
}

/** Adds, changes and removes the role of the robot ci on all packages. */
async function managePackageRole(page) {
	await go(page, `${SETTINGS}/roles`);
	await page.click("text=Add role");
	await page.fill("#robot", `${house}+absent`);
	await page.click("dialog button[type=submit]");
	assert.match(await words(page, "#robot-error"), /existing robot/);
	await page.fill("#robot", `${house}+ci`);
	await page.click("dialog button[type=submit]");
	await page.waitForSelector("td >> text=All packages");
	const saved = page.waitForResponse(response => response.url().endsWith(`/v3/orgs/${house}/package-roles`));
	await page.selectOption("td select", "write");
	assert.equal((await (await saved).json()).role, "write");
	await page.waitForSelector(".live >> text=Saved");
	await page.click("td button");
	await page.click("dialog button[type=submit]");
	await page.waitForSelector("text=No package roles yet");
}

await tests({
	async "a user is autocompleted, added and promoted to owner"() {
		await open(
			async page => {
				await go(page, PEOPLE);
				await page.click("text=Add member");
				await page.click("text=Invite a person without an account");
				await page.click("dialog:has-text('Ask a site admin to turn them on') >> text=Close");
				await page.click("text=Add member");
				await page.fill("#login", stranger.slice(0, -1));
				await page.waitForSelector(`datalist option[value="${stranger}"]`, {state: "attached"});
				await page.fill("#login", stranger);
				await andAgain(page, () => page.press("#login", "Enter"));
				const row = `tr:has(a[href="/${stranger}"])`;
				assert.equal(await page.inputValue(`${row} select`), "member");
				await page.selectOption(`${row} select`, "admin");
				await page.waitForSelector("text=Saved");
				await page.reload();
				await settled(page);
				assert.equal(await page.inputValue(`${row} select`), "admin");
				await page.selectOption(`${row} select`, "member");
				await page.click("dialog button[type=submit]");
				await page.waitForSelector("text=Saved");
			},
			{login, refused: isNoMember},
		);
	},

	async "demoting the last owner fails with an explanation"() {
		await open(
			async page => {
				await go(page, PEOPLE);
				const select = `tr:has(a[href="/${login}"]) select`;
				await page.selectOption(select, "member");
				await page.waitForSelector("text=Cannot remove or demote the last owner");
				assert.equal(await page.inputValue(select), "admin");
			},
			{login, refused: answer => answer.status() === 403},
		);
	},

	async "a team is created and given a member and a repository"() {
		await open(
			async page => {
				await go(page, TEAMS);
				await page.click("text=New team");
				await page.fill("#name", "Shop Front");
				await page.click("dialog button[type=submit]");
				await page.waitForURL(/teams\/shop-front$/);
				await settled(page);
				await page.click("text=Add member");
				await page.fill("#login", stranger);
				await page.check("dialog [value=maintainer]");
				await andAgain(page, () => page.click("dialog button[type=submit]"));
				assert.equal(await page.inputValue(`tr:has(a[href="/${stranger}"]) select`), "maintainer");
				await page.click("text=Add repository");
				await page.fill("#repository", "shop");
				await page.check("dialog [value=push]");
				await andAgain(page, () => page.click("dialog button[type=submit]"));
				assert.match(await words(page), /shop\s[^]*Write/);
			},
			{login, refused: isNoMember},
		);
	},

	async "a team's page lists the packages that it has access to"() {
		await open(
			async page => {
				await go(page, `${TEAMS}/${given.team}`);
				await page.click("section >> text=kept");
				await page.waitForURL(/container\/package\/kept$/);
				await settled(page);
			},
			{login},
		);
	},

	async "package settings are saved immediately, and invalid ones are explained"() {
		await open(
			async page => {
				await go(page, `${SETTINGS}/packages`);
				await page.click("input[value=private]");
				await page.waitForSelector("text=visibility of new packages must be");
				assert.equal(await page.isChecked("input[value=private]"), true);
				await page.selectOption("[aria-label='Default package visibility']", "internal");
				await page.waitForSelector("text=Saved");
				await page.reload();
				await settled(page);
				assert.equal(await page.inputValue("[aria-label='Default package visibility']"), "internal");
			},
			{login, refused: answer => answer.status() === 422},
		);
	},

	async "a robot is created, given a token and a role, and deleted"() {
		await open(
			async page => {
				await go(page, `${SETTINGS}/robots`);
				await page.click("text=New robot");
				await page.fill("#name", "ci");
				await page.check("[name=role][value=none]");
				await page.selectOption("#ends", "none");
				await page.click("dialog button[type=submit]");
				await page.click("a[href='?robot=ci']");
				await page.waitForSelector("text=This robot has no tokens");
				await page.click("text=New token");
				await page.fill("#note", "build-3");
				await page.click("text=Create token");
				const token = await page.inputValue(".secret");
				const asked = () => fetch(`${given.url}/v2/`, {headers: {Authorization: `Bearer ${token}`}});
				assert.equal((await asked()).status, 200);
				assert.match(await words(page, ".made"), new RegExp(`docker login .* -u ${house}\\+ci`));
				await page.click(".made .copy");
				await managePackageRole(page);
				await reviewAccess(page);
				await go(page, `${SETTINGS}/robots?robot=ci`);
				await page.click("text=Delete robot");
				await page.click("dialog button[type=submit]");
				await page.waitForSelector("text=No robots yet");
				assert.equal((await asked()).status, 401);
			},
			{
				login,
				permissions: ["clipboard-write", "clipboard-read"],
				refused: answer => [422, 429, 500].includes(answer.status()),
			},
		);
	},

	async "retention rules are edited, previewed for a future date and saved"() {
		await open(
			async page => {
				await go(page, `${SETTINGS}/storage`);
				await page.click(".side >> text=Retention");
				await page.waitForSelector("text=No rules");
				await page.click("text=Add rule");
				await page.fill("#name", "old ones");
				await page.fill("#tags", "v*");
				await page.fill("#newest", "0");
				await page.fill("#pushed", "14d");
				await page.selectOption("[aria-label='Order images by']", "version");
				await page.check("#group");
				assert.match(await words(page, "#rule-summary"), /deletes images whose tags all match v\*, except images pushed within 14 days\./);
				assert.deepEqual(await layoutFaults(page), []);
				await page.click("dialog button[type=submit]");
				await page.waitForSelector("td >> text=pushed within 14 days");
				await page.selectOption("[aria-label='Preview as of']", "30");
				await page.click("button:text-is('Preview')");
				await page.waitForSelector("text=0 images would be deleted"); // each is the last of its package
				await page.fill("#protect", "a b*c d%");
				await page.click("main button:text-is('Save')");
				await page.waitForSelector("main .wrong >> text=letters, digits");
				await page.fill("#protect", "latest");
				await page.click("main button:text-is('Save')");
				await page.click("dialog button:text-is('Save rules')");
				await page.waitForSelector(":text-is('Saved')");
				await page.reload();
				await settled(page);
				assert.equal(await page.inputValue("#protect"), "latest");
				assert.match(await words(page), /by version, with numbered builds counted together/);
				await page.click("text=Remove");
				await page.click("main button:text-is('Save')");
				await page.waitForSelector(":text-is('Saved')");
			},
			{login, refused: answer => answer.status() === 422},
		);
	},

	async "the retention preview gives the reason for each image"() {
		await open(
			async page => {
				await go(page, `/orgs/${given.org}/packages/container/many/settings`);
				await page.click(".masthead >> text=Retention");
				await settled(page);
				assert.match(await words(page), /can delete images of this package.*has no rules of its own/s);
				assert.equal(
					await page.getAttribute("text=View the owner's rules", "href"),
					`/organizations/${given.org}/settings/retention`,
				);
				await page.click("text=Add rule");
				await page.fill("#name", "few");
				await page.fill("#tags", "*");
				await page.fill("#newest", "3");
				await page.fill("#pushed", "30");
				await page.click("dialog button[type=submit]");
				assert.match(await words(page, "#pushed-error"), /Enter a duration/);
				await page.fill("#pushed", "");
				await page.click("dialog button[type=submit]");
				await page.selectOption("[aria-label='Preview as of']", "7");
				await page.click("button:text-is('Preview')");
				await page.waitForSelector("text=/3\\d images would be deleted/"); // other programs may have deleted and restored some
				assert.match(await words(page), /Matching images that are kept:.* 3 among the newest/);
				await page.click("text=Images that would be kept");
				assert.match(await words(page), /v39\s+Kept by “few”: among the newest/);
				assert.match(await words(page), /v20\s+Would be deleted by “few”/);
				assert.match(await words(page, "fieldset [aria-live] tbody tr"), /Would be deleted by “few”/); // they stand first
			},
			{login},
		);
	},

	async "an owner sets a package quota and views cluster holds"() {
		await open(
			async page => {
				await go(page, `/orgs/${given.org}/packages/container/many/storage`);
				await page.click("main button:text-is('Quota')");
				await page.fill("#size", "1.5");
				await page.fill("#warn", "2");
				await page.click("dialog button[type=submit]");
				assert.match(await words(page, "#warn-error"), /must not exceed/);
				await page.fill("#warn", "1");
				await Promise.all([redrawn(page), page.click("dialog button[type=submit]")]);
				await settled(page);
				assert.match(await words(page), /of 1\.5\sGB/);
				const call = async (method, path, body) => {
					const response = await fetch(`${given.url}/api/v3/${path}`, {method, body: JSON.stringify(body), headers: {Authorization: `Bearer ${given.token}`}});
					assert.ok(response.ok);
					return response.status === 200 && response.json();
				};
				const many = `orgs/${given.org}/packages/container/many`,
					[version] = (await call("GET", `${many}/versions?per_page=100`)).slice(-1);
				await call("DELETE", `${many}/versions/${version.id}`);
				await call("POST", `${many}/versions/${version.id}/restore`);
				const images = [{name: `${new URL(given.url).host}/${given.org}/many`, digest: version.name}];
				await call("PUT", "holds/edge", {images, summary: {held: 1, unprotected: 0}});
				await page.click("main >> text=Held images");
				assert.match(await words(page, "dialog tr:has-text('edge')"), /Renewed/);
				assert.match(await words(page, "dialog"), /Restored; protected for 7 days/);
				assert.deepEqual(await layoutFaults(page), []);
				await page.click("dialog tr:has-text('edge') button");
				await Promise.all([redrawn(page), page.click("dialog:has-text('Release this hold?') [type=submit]")]);
				await call("DELETE", `${many}/holds/restored`); // other programs clean up this package
				await go(page, "/settings/retention");
				await page.click("text=Clusters that hold images");
				assert.match(await words(page, "dialog tbody"), /edge\s+Renewed/);
				await Promise.all([redrawn(page), page.click("dialog button:text-is('Retire')")]);
				assert.deepEqual(await call("GET", "holds"), []);
			},
			{login},
		);
	},

	async "a team is granted access by its name"() {
		await open(
			async page => {
				await go(page, `/orgs/${given.house}/packages/container/kept/settings`);
				await page.click("#access .grants li:has-text('Harmless') button");
				await page.click("dialog button[type=submit]");
				await page.waitForSelector("#access .grants li:has-text('Harmless')", {state: "detached"});
				await page.fill("#grantee", `${given.org}/${given.team}`);
				await page.press("#grantee", "Enter");
				assert.match(await words(page, "#grantee-error"), /Only teams of/);
				await page.fill("#grantee", given.team);
				await page.press("#grantee", "Enter");
				await page.waitForSelector("#access .grants li:has-text('Harmless')");
			},
			{login, refused: answer => answer.status() === 404},
		);
	},

	async "a webhook is created, shows a failed delivery and is deleted"() {
		await open(
			async page => {
				await go(page, `${SETTINGS}/hooks`);
				assert.match(await words(page), /No webhooks/);
				await page.click("text=Add webhook");
				for (const format of ["slack", "github"]) {
					await page.selectOption("#format", format);
					assert.equal(await page.isChecked("label:has-text('Problems') input"), format === "slack");
				}
				await page.fill("#url", `${given.url}/hook`); // private addresses are refused
				await page.click("dialog button[type=submit]");
				await page.waitForURL(/hook=\d+$/);
				await settled(page);
				await page.waitForSelector("tbody >> text=Connection failed"); // the page updates itself
				await page.click("tbody button");
				await page.waitForSelector("dialog >> text=is a private address");
				await page.keyboard.press("Escape");
				await page.click("main >> text=Edit webhook");
				await page.check("dialog label:has-text('deletions') input");
				await Promise.all([redrawn(page), page.click("dialog button[type=submit]")]);
				await settled(page);
				assert.match(await words(page), /New images, Deletions/);
				await page.click("main >> text=Edit webhook");
				assert.ok(await page.isHidden("#message-language"));
				await page.selectOption("#format", "wecom");
				await page.selectOption("#message-language", "zh");
				assert.ok(await page.isHidden("#secret"));
				await Promise.all([redrawn(page), page.click("dialog button[type=submit]")]);
				await Promise.all([redrawn(page), page.click("text=Send ping")]);
				await page.waitForSelector("tbody >> text=Connection failed");
				assert.match(await words(page), /\/\*{8}.*is a private address/s);
				await page.click("text=Delete webhook");
				await page.click("dialog button[type=submit]");
				await page.waitForURL(/settings\/hooks$/);
				await settled(page);
				assert.match(await words(page), /No webhooks/);
			},
			{login},
		);
	},

	async "an owner takes over and revokes a delegation"() {
		await open(
			async page => {
				const change = async action => {
					await page.check("tbody tr:has-text('Webhook: all packages') input");
					await page.click(`main button:text-is('${action}')`);
					await Promise.all([redrawn(page), page.click("dialog button[type=submit]")]);
					await settled(page);
				};
				await go(page, `${SETTINGS}/hooks`);
				await page.click("text=Add webhook");
				await page.fill("#url", `${given.url}/hook`);
				await page.click("dialog button[type=submit]");
				await page.waitForURL(/hook=\d+$/);
				await go(page, `${SETTINGS}/delegations?state=disabled`);
				assert.match(await words(page), /No delegations found/);
				await Promise.all([redrawn(page), page.selectOption("select[name=state]", "active")]);
				await settled(page);
				await change("Take over");
				await change("Revoke");
				assert.doesNotMatch(await words(page), /Webhook: all packages/);
			},
			{login},
		);
	},

	async "deleted packages are restored and purged"() {
		await open(
			async page => {
				await go(page, `${SETTINGS}/deleted`);
				await page.click("tbody tr:has-text('gone') >> text=Restore");
				await page.waitForSelector("tbody tr:has-text('gone')", {state: "detached"});
				await page.click("text=Purge");
				await page.fill("#name", "gone");
				await page.click("dialog button[type=submit]");
				assert.match(await words(page, "dialog .wrong"), /name does not match/);
				await page.fill("#name", "wrong");
				await page.click("dialog button[type=submit]");
				await page.waitForSelector("text=No deleted packages");
				await page.click(".tabs >> text=Packages");
				await page.waitForSelector("tbody >> text=gone");
				await settled(page);
			},
			{login},
		);
	},

	async "the audit log is searched and exported"() {
		await open(
			async page => {
				await go(page, `${SETTINGS}/audit-log`);
				await page.fill("[name=phrase]", "action:package.purge");
				await page.press("[name=phrase]", "Enter");
				await page.waitForURL(/phrase=action/);
				await settled(page);
				assert.equal(await page.locator("tbody tr").count(), 1);
				const begun = page.waitForEvent("download");
				await page.click("text=Export");
				const file = await begun;
				const lines = (await readFile(await file.path(), "utf8"))
					.trim()
					.split("\n")
					.map(line => JSON.parse(line));
				assert.deepEqual(
					lines.map(one => [one.action, one.package]),
					[["package.purge", "wrong"]],
				);
				await Promise.all([redrawn(page), page.selectOption("[aria-label=Category]", "org")]);
				await Promise.all([redrawn(page), page.selectOption("[aria-label=Pushes]", "manifest.push")]);
				assert.equal(await page.inputValue("[name=phrase]"), "action:org -action:manifest.push");
				await page.click("tbody summary");
				assert.equal(await page.locator("tbody dd a").first().getAttribute("href"), `/${SETTINGS.split("/")[2]}`);
				await go(page, `${SETTINGS}/audit-log?phrase=no:sense`);
				assert.match(await words(page, "[role=alert]"), /unknown qualifier/);
				assert.equal(await page.inputValue("[name=phrase]"), "no:sense");
			},
			{login, refused: answer => answer.status() === 422},
		);
	},

	async "pages that require single sign-on link to it"() {
		await open(
			async page => {
				const {guarded} = given,
					way = `main a[href^="/orgs/${guarded}/sso?return_to="]`;
				await go(page, `${SETTINGS}/sso`);
				await page.selectOption("main select", {label: "None"});
				await page.waitForSelector("text=Authorized tokens", {state: "detached"});
				await page.selectOption("main select", {label: "127.0.0.1:9"});
				await page.waitForSelector("text=Authorized tokens");
				for (const address of ["/", `/${guarded}`, "/settings/tokens", `/orgs/${guarded}/people`]) {
					await go(page, address);
					assert.ok((await page.locator(way).count()) > 0, address);
				}
			},
			{login, refused: answer => [403, 404].includes(answer.status())},
		);
	},

	async "a member sees the people and can change only teams that they maintain"() {
		await open(
			async page => {
				await go(page, PEOPLE);
				assert.match(await words(page), new RegExp(login));
				assert.equal(await page.locator("tbody select").count(), 0);
				assert.deepEqual(await page.locator("main button").allInnerTexts(), ["Leave"]);
				await page.click(".tabs >> text=Settings");
				assert.equal(await words(page, ".side nav"), "Packages\nPull policy\nDeleted packages");
				await go(page, `${SETTINGS}/robots`);
				assert.match(await words(page), /You must be an owner of the organization/);
				await go(page, `${TEAMS}/${given.team}`);
				assert.equal(await page.locator("main button").count(), 0);
				await go(page, `${TEAMS}/shop-front`);
				await page.click("text=Delete team");
				await page.click("dialog button[type=submit]");
				await page.waitForURL(given.url + TEAMS);
				await settled(page);
				assert.doesNotMatch(await words(page), /Shop Front/);
				await go(page, PEOPLE);
				await page.click("text=Leave");
				await page.click("dialog button[type=submit]");
				await page.waitForURL(given.url + "/");
				await settled(page);
			},
			{login: stranger, refused: answer => answer.status() === 403},
		);
	},

	async "a non-member gets the not-found page"() {
		await open(
			async page => {
				for (const address of [PEOPLE, TEAMS, `${TEAMS}/none`, "/orgs/no-such-organization/people"]) {
					await go(page, address);
					assert.match(await words(page), /^\s*Page not found/);
				}
			},
			{login: stranger, refused: answer => answer.status() === 404},
		);
	},
});
