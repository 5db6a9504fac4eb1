// Confirmations show the server's effect of the request that they send, and adding a grantee never lowers a role.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, review, submitDialog, tests, words} from "./client.mjs";

const {login, org, second, member} = given;
const SUBMIT = "dialog [type=submit]",
	PACKAGES = `orgs/${org}/packages/container`;
const refused = response => [403, 404, 409, 422, 503].includes(response.status());
const cancel = page => page.click("dialog button:text-is('Cancel')");

async function rest(method, path, body) {
	const headers = {Authorization: `Bearer ${given.token}`};
	const response = await fetch(`${given.url}/api/v3/${path}`, {method, headers, body: JSON.stringify(body)});
	assert.ok(response.ok, `${response.status} ${path}`);
	return response.status === 200 && response.json();
}

function includes(text, part) {
	assert.ok(text.includes(part), text);
}

/** Submits a form with its default role, and returns the error at the field. */
async function add(page, field, text) {
	await page.fill(field, text);
	await page.press(field, "Enter");
	return words(page, `${field}-error`);
}

const main = {
	async "adding a grantee again keeps the role, and a URL means only its own repository"() {
		await open(async (page, requests) => {
			await go(page, `/${PACKAGES}/app/settings`);
			includes(await add(page, "#grantee", "devs"), "devs has already been added, with the role Write");
			for (const text of ["Shop", "https://git.example.org/forge/shop/"])
				includes(await add(page, "#actions-repository", text), `${org}/shop has already been added, with the role Admin`);
			for (const url of ["https://git.example.org/globex/deploy", `https://other.example.org/${org}/shop`])
				includes(await add(page, "#actions-repository", url), "is not registered");
			await page.fill("#codespaces-repository", `https://git.example.org/${org}/deploy.git`);
			await page.press("#codespaces-repository", "Enter");
			await page.waitForSelector(`#codespaces li >> text=${org}/deploy`);
			for (const [address, button, fields, role] of [
				[`/orgs/${org}/people`, "Add member", {"#login": second}, "Owner"],
				[`/orgs/${org}/teams/devs`, "Add member", {"#login": second}, "Maintainer"],
				[null, "Add repository…", {"#repository": "shop"}, "Write"],
				[`/orgs/${org}/repositories/shop`, "Add user", {"#grantee": member}, "Maintain"],
				[null, "Add team", {"#grantee": "devs"}, "Write"],
				[`/organizations/${org}/settings/roles`, "Add role", {"#robot": `${org}+ci`, "#pattern": "web"}, "Write"],
			]) {
				await (address ? go(page, address) : cancel(page));
				await page.click(`main button:text-is('${button}')`);
				for (const [field, text] of Object.entries(fields)) await page.fill(field, text);
				await page.click(SUBMIT);
				includes(await words(page, "dialog .at-field"), `has already been added, with the role ${role}.`);
			}
			assert.equal(requests.filter(one => one.method() !== "GET").length, 1);
		}, {login, refused});
	},

	async "the effect belongs to the dialog's current input"() {
		await open(async page => {
			await go(page, `/${PACKAGES}/linked/settings`);
			await page.click("#source >> text=Change…");
			await page.fill("#repository", "shop");
			assert.doesNotMatch(await review(page), /lose/);
			await page.fill("#repository", "deploy");
			assert.equal(await page.locator(".effect").count(), 0);
			includes(await review(page), `${member} goes from write to read on ${org}/linked.`);
			assert.equal((await rest("GET", `${PACKAGES}/linked`)).repository.name, "shop");
			await page.click(SUBMIT);
			await page.waitForSelector(`#source >> text=${org}/deploy`);

			await go(page, `/${PACKAGES}/app/settings`);
			await page.click("#name button");
			await page.fill("#new-name", "linked");
			await page.click(SUBMIT);
			includes(await words(page, "#new-name-error"), "is already taken");
			await cancel(page);
			await page.click("#delete button");
			includes(await words(page, ".effect [data-kind=deleted]"), `The package ${org}/app`);
			const tags = page.locator(".effect [data-kind=tags_stopped]");
			includes(await tags.innerText(), "7 tags can no longer be pulled");
			assert.equal(await tags.locator("li:visible").count(), 5);
			await tags.locator("summary").click();
			assert.equal(await tags.locator("li:visible").count(), 7);
			assert.deepEqual(await layoutFaults(page), []);
		}, {login, refused});
	},

	async "a transfer preselects no owner and says who loses access, and removing one's own role asks"() {
		await open(async page => {
			await go(page, `/${PACKAGES}/app/settings`);
			await page.click("#owner button");
			assert.equal(await page.inputValue("#new-owner"), "");
			await page.selectOption("#new-owner", member);
			const effect = await words(page, ".effect");
			assert.match(effect, /loses the write role/);
			includes(effect, `${org}/app:v0`);
			assert.equal(await words(page, SUBMIT), "Transfer");
			await cancel(page);
			await page.click(`[aria-label='Remove ${member}']`);
			includes(await words(page, ".effect"), `${member} (you) loses the admin role on ${org}/app.`);
			await rest("PUT", `${PACKAGES}/app/visibility`, {visibility: "internal"});
			await page.click(SUBMIT);
			includes(await words(page, "dialog .wrong:not(:empty)"), "has just changed what this would do");
			includes(await words(page, ".effect"), `${member} (you) goes from admin to read`);
			await rest("PUT", `${PACKAGES}/app/visibility`, {visibility: "private"});
			await cancel(page);
			await page.click(`[aria-label='Remove ${member}']`);
			await submitDialog(page);
			includes(await words(page), "Page not found");
		}, {login: member, refused: answer => answer.status() === 404 || refused(answer)});
	},

	async "lowering one's own role asks, and then the page shows what remains"() {
		await open(async page => {
			await go(page, `/orgs/${org}/people`);
			const select = `[aria-label='Role of ${second}']`;
			await page.selectOption(select, "member");
			includes(await words(page, ".effect"), `${second} (you) goes from owner to member in the organization ${org}.`);
			await cancel(page);
			await page.waitForSelector(`${select}:enabled`);
			assert.equal(await page.inputValue(select), "admin");
			await page.selectOption(select, "member");
			await submitDialog(page);
			assert.deepEqual(await page.locator("main button, tbody select").allInnerTexts(), ["Leave"]);
		}, {login: second});
	},

	async "deleting a user lists the packages, and a refusal comes before the name is typed"() {
		await rest("PUT", `orgs/${org}-other/memberships/${second}`, {role: "admin"});
		await rest("DELETE", `orgs/${org}-other/memberships/${login}`);
		await open(async page => {
			const choose = async name => {
				await go(page, `/admin/users?q=${name}`);
				await page.click(`[aria-label='Manage ${name}']`);
				await page.click("button:text-is('Delete…'):visible");
			};
			await choose(member);
			includes(await words(page, ".effect"), `The package ${member}/own, with 1 version`);
			await choose(second);
			assert.match(await words(page, "dialog .wrong:not(:empty)"), /owner/);
			assert.ok(await page.isHidden("#confirm"));
			assert.ok(await page.isDisabled(SUBMIT));
		}, {login, refused});
	},
};

const rare = {
	async "the user decides if the effect is unknown, incomplete or restricted"() {
		await open(async page => {
			const select = "#actions li select",
				effect = {takes_away: true, complete: false, restricted: true};
			const entry = {type: "token", name: "<b>ci</b>", target_type: "account", target: member};
			const sections = [{kind: "logins_stopped", count: 1500, entries: Array(100).fill(entry)}];
			await go(page, `/${PACKAGES}/app/settings`);
			await page.route("**/effect.js*", route => route.abort(), {times: 2});
			await page.selectOption(select, "read");
			await page.waitForSelector("#actions >> text=Could not reach the registry");
			for (const [respond, expected] of [
				[route => route.fulfill({json: {...effect, sections}}), /too large[^]*At least 1,500 logins[^]*<b>ci<\/b>[^]*cannot see/],
				[route => route.abort(), /could not be computed.*Could not reach/],
				[route => route.fulfill({status: 503, json: {message: "Busy"}}), /could not be computed.*Busy/],
			]) {
				await page.route("**/api/v3/effect/**", respond, {times: 1});
				await page.selectOption(select, "read");
				assert.match(await words(page, ".effect"), expected);
				if (!expected.source.includes("Busy")) await cancel(page);
			}
			await page.click(SUBMIT);
			await page.waitForSelector(".live >> text=Saved");
			assert.equal((await rest("GET", `${PACKAGES}/app/access/actions`))[0].role, "read");
		}, {login, refused, fresh: true});
	},

	async "a protection that appears while the dialog is open needs a further confirmation"() {
		await open(async page => {
			await go(page, `/${PACKAGES}/linked/settings`);
			await page.click("#delete button");
			await page.fill("#confirm", "linked");
			await rest("PUT", `${PACKAGES}/linked/retention`, {protect: ["v0"]});
			await page.click(SUBMIT);
			includes(await words(page, "dialog .note.danger"), "protected tag");
			await page.click("dialog button:text-is('Delete anyway')");
			await page.waitForSelector(`text=${org}/linked was deleted`);
		}, {login, refused});
	},

	async "renames show what ends, in Chinese on a phone, also under a former name"() {
		await rest("POST", `${PACKAGES}/app/rename`, {name: "app2"});
		await rest("POST", `orgs/${org}/package-roles`, {robot: `${org}+ci`, role: "write", pattern: "app*"});
		const [{name: digest}] = await rest("GET", `${PACKAGES}/app2/versions`);
		const exceptions = [{digest, packages: ["app*"], reason: "needed"}];
		await rest("PUT", `orgs/${org}/policy`, {mode: "audit", workflows: [{repository: "linked"}], exceptions});
		await open(async page => {
			await go(page, `/${PACKAGES}/app/settings`);
			await page.click("#name button.danger");
			await page.fill("#new-name", "moved");
			includes(await review(page), `${org}+ci 失去在 ${org}/`);
			includes(await words(page, "[data-kind=rules_ended]"), "策略例外");
			assert.equal((await rest("GET", `${PACKAGES}/app`)).name, "app2");
			assert.deepEqual(await layoutFaults(page), []);
		}, {login, refused, locale: "zh-CN", viewport: {width: 360, height: 760}});
	},

	async "renaming an organization shows its effect before anything is renamed"() {
		await open(async page => {
			await go(page, `/admin/organizations?q=${org}-other`);
			await page.click("tbody summary");
			await page.click("tbody >> text=Rename…");
			await page.fill("#new-login", `${org}-new`);
			await page.dblclick(SUBMIT);
			includes(await words(page, ".effect"), "1 name no longer accepts pushes");
			assert.equal((await rest("GET", `orgs/${org}-other`)).login, `${org}-other`);
		}, {login});
	},
};

await tests({main, rare}[given.part]);
