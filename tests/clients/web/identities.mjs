// Linking a provider's identity to an existing account, elevation after a provider's sign-in, and signing out everywhere.
import assert from "node:assert/strict";
import {given, go, open, PASSWORD, redrawn, settled, tests, words} from "./client.mjs";

const {admin, member, provider, subject} = given;
const providerButton = `text=Sign in with ${new URL(provider).host}`;
const options = {others: [provider], refused: answer => [401, 403].includes(answer.status())};

/** Signs in through the provider, and waits for the page at which that ends. */
async function signInThroughProvider(page, endsAt) {
	await go(page, "/login?return_to=/settings/security");
	await page.click(providerButton);
	await page.waitForURL(url => url.pathname === endsAt);
	await settled(page);
}

/** Chooses an entry in the member's menu on the site admins' list of users. */
async function choose(page, entry) {
	await go(page, `/admin/users?q=${member}`);
	await page.click(`tr:has-text('${member}') summary`);
	await page.click(`tr:has-text('${member}') >> text=${entry}`);
}

await tests({
	async "a user confirms an email match with the password, then signs out everywhere"() {
		await open(async page => {
			await signInThroughProvider(page, "/login/link");
			assert.match(await words(page), new RegExp(`<b>name</b>[^]*${subject}[^]*site admin`));
			await page.click("text=Sign in to confirm");
			await page.fill("#login", member);
			await page.fill("#password", PASSWORD);
			await page.press("#password", "Enter");
			await page.click(`button >> text=Link to ${member}`);
			await page.waitForURL(`${given.url}/settings/security`);
			await page.click("main >> text=Sign out everywhere");
			await page.click("dialog [type=submit]");
			await page.waitForURL(`${given.url}/login`);
			await settled(page);
			assert.doesNotMatch(await words(page, "header"), new RegExp(member));
		}, options);
	},

	async "a site admin removes an identity, links it again, and signs the user out"() {
		await open(
			async page => {
				await choose(page, "Identities");
				await page.click(`dialog tr:has-text('${subject}') >> text=Remove`);
				await page.click("dialog:has-text('Remove this identity?') [type=submit]");
				await page.waitForSelector("dialog >> text=No identity is linked");
				await page.selectOption("dialog select", provider);
				await page.fill("#identity-subject", subject);
				await page.click("dialog [type=submit]");
				await page.waitForSelector("dialog", {state: "detached"});
				await open(async other => {
					await signInThroughProvider(other, "/settings/security");
					await choose(page, "Sign out everywhere");
					await page.click("dialog [type=submit]");
					await page.waitForSelector("dialog", {state: "detached"});
					assert.equal(await other.evaluate(async () => (await fetch("/api/v3/user")).status), 401);
				}, options);
				await choose(page, "Promote to site admin");
				await Promise.all([redrawn(page), page.click("dialog [type=submit]")]);
			},
			{login: admin},
		);
	},

	async "elevation asks the provider for a new login"() {
		await open(async page => {
			await signInThroughProvider(page, "/settings/security");
			await go(page, "/admin/users");
			assert.match(await words(page), /did not report when you authenticated/);
			await page.click(providerButton);
			await page.waitForSelector("text=New user");
		}, options);
	},

	async "a user sees their groups, and an owner maps one to a team"() {
		const {house, login, team} = given;
		await open(async page => {
			await signInThroughProvider(page, "/settings/security");
			await page.click("text=Show the groups");
			await page.waitForSelector("details >> text=<i>dev</i>");
		}, options);
		await open(
			async page => {
				await go(page, `/orgs/${house}/teams/${team}`);
				await page.click("main >> text=Group mappings");
				await page.click("text=Map a group");
				await page.fill("#issuer", provider);
				await page.fill("#group", "<i>dev</i>");
				await page.click("dialog [type=submit]");
				await page.click(`tr:has-text('<i>dev</i>') a[href$='/teams/${team}']`);
				await page.waitForSelector(`tr:has-text('${member}') >> text=By group`);
				const path = `/api/v3/orgs/${house}/teams/${team}/memberships/${member}`;
				assert.equal(await page.evaluate(async to => (await fetch(to, {method: "PUT", body: "{}"})).status, path), 200);
				await go(page, `/organizations/${house}/settings/groups`);
				await page.click("tr >> text=Remove");
				await page.click("dialog [type=submit]");
				await page.waitForSelector("text=No groups are mapped");
				assert.match(await words(page), /Dormant grants/);
				await page.click(`tr:has-text('${member}'):has-text('<img src=x') >> text=Remove`);
				await page.click("dialog [type=submit]");
				await page.waitForSelector("text=Dormant grants", {state: "detached"});
			},
			{login},
		);
	},
});
