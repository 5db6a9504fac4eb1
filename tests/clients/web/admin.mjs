// Managing accounts, repositories, webhooks and CI access.
import assert from "node:assert/strict";
import {once} from "node:events";
import {createServer} from "node:http";
import {given, go, open, redrawn, reloadUntil, review, settled, tests, words} from "./client.mjs";

const {admin, login, org, stranger} = given;
const SUBMIT = "dialog[open]:last-of-type [type=submit]";
const invalid = answer => [404, 422].includes(answer.status());

async function submitAndLoad(page) {
	await Promise.all([redrawn(page), page.click(SUBMIT)]);
	await settled(page);
}

/** Starts a webhook receiver and returns its URL. */
async function receiver(host) {
	const server = createServer((_request, response) => response.writeHead(202).end());
	await once(server.listen(0, host).unref(), "listening");
	return `http://${host}:${server.address().port}/`;
}

/** Chooses from the menu in the only row of a list. */
async function manage(page, text) {
	await page.click("tbody summary");
	await page.click(`tbody button:text-is('${text}')`);
}

await tests({
	async "a site admin manages accounts, lists packages and sets up CI"() {
		await open(
			async page => {
				await go(page, "/admin/organizations#new");
				await page.fill("#org-login", "Two Words");
				await page.click(SUBMIT);
				assert.match(await words(page, "#org-login-error"), /hyphens between them/);
				await page.fill("#org-login", "initech");
				await page.fill("#admin", login);
				await submitAndLoad(page);
				await go(page, "/admin/organizations?q=initech");
				await manage(page, "Quota");
				await page.fill("#size", "2");
				await page.click(SUBMIT);
				await page.waitForSelector("dialog", {state: "detached"});
				await manage(page, "Quota");
				assert.equal(await page.inputValue("#size"), "2");
				await page.keyboard.press("Escape");

				for (const [kind, before, after] of [
					["organizations", "initech", "initrode"],
					["users", given.leaver, "leaver"],
				]) {
					await go(page, `/admin/${kind}?q=${before}`);
					await manage(page, "Rename…");
					await page.fill("#new-login", after);
					await review(page);
					await submitAndLoad(page);
					assert.equal(await words(page, "tbody .name"), after);
					for (const address of kind === "users" ? ["/NAME"] : ["/NAME", "/orgs/NAME/people"]) {
						await page.goto(address.replace("NAME", before), {waitUntil: "commit"});
						await page.waitForURL(given.url + address.replace("NAME", after));
						await settled(page);
					}
					await go(page, `/admin/${kind}?q=${after}`);
					await manage(page, "Delete…");
					await page.fill("#confirm", after);
					await submitAndLoad(page);
					assert.match(await words(page), /No matching/);
				}

				await go(page, `/admin/users?q=${admin}`);
				await page.click("tbody summary");
				assert.match(await words(page, "tbody .menu"), /Rename/);
				assert.doesNotMatch(await words(page, "tbody .menu"), /Suspend|Remove site admin|Delete/);
				await page.waitForSelector("td[data-label='Last sign-in'] time");
				await page.click("tbody summary");
				await page.click("text=Tokens and access");
				await page.waitForSelector("fieldset tbody button:enabled");
				await page.waitForSelector(`table.access a:text-is('${admin}/own')`);

				await go(page, "/admin/organizations");
				await Promise.all([redrawn(page), page.click("th >> text=Packages")]);
				// An organization of an earlier test may have one package too.
				for (const one of ["tbody tr", `tbody tr:has-text('${org}')`]) assert.match(await words(page, one), /\s\d+\sB\s+1\s/);

				await go(page, "/admin/packages");
				assert.equal(await page.locator(`tbody span.name:has-text('${org}/web')`).count(), 1);
				assert.equal(await page.locator(`tbody a.name:has-text('${admin}/own')`).count(), 1);

				for (const [platform, source, more, value] of [
					["GitHub Actions", `${org}/*`, "#ci-names", "api"],
					["GitLab CI", "group/sub/api", "#ci-target", `${org}/api`],
				]) {
					await go(page, "/admin/issuers");
					await page.click("text=Set up CI");
					await page.selectOption("#ci-platform", platform);
					await page.fill("#issuer", given.issuer);
					await page.fill("#ci-source", source);
					await page.fill("#ci-id", "4242");
					await page.fill(more, value);
					await page.click(SUBMIT);
					await page.waitForSelector("dialog pre");
					await submitAndLoad(page);
				}
				assert.match(await words(page, "tbody"), /4 rules/);

				// Forms that were opened before another admin added a rule do not discard it.
				const row = `tr:has-text('${given.issuer}')`,
					other = await page.context().newPage();
				await go(other, page.url());
				for (const tab of [page, other]) {
					await tab.click(`${row} summary`);
					await tab.click(`${row} >> text=Edit URL, audience and rules`);
				}
				const added = {match: {repository_owner_id: "7"}, repository: `${org}/api`, packages: "read"};
				await other.fill("#rules", JSON.stringify([...JSON.parse(await other.inputValue("#rules")), added]));
				await submitAndLoad(other);
				await page.click(SUBMIT);
				await page.waitForSelector("dialog >> text=this provider has changed");
				await page.click("dialog button:text-is('Cancel')");
				await page.click("text=Set up CI");
				await page.fill("#issuer", given.issuer);
				await page.fill("#ci-source", `${org}/*`);
				await page.fill("#ci-names", "api");
				await page.fill("#ci-id", "4242");
				await page.click(SUBMIT);
				await page.waitForSelector("dialog pre");
				await submitAndLoad(page);
				assert.match(await words(page, row), /5 rules/);

				await page.click(`${row} summary`);
				await page.click(`${row} >> text=Set up user sign-in`);
				await page.fill("#client", "packhouse");
				await page.getByLabel("Renew sign-ins in the background").selectOption("consent");
				await page.fill("#renewal_interval", "20m");
				await page.fill("#subject_claim", "oid");
				await page.getByLabel("Create an account at first sign-in").selectOption("rule");
				await page.fill("#match", '{"hd": "example.org"}');
				await page.fill("#template", "{email}");
				const saved = page.waitForRequest(request => request.method() === "PUT");
				await submitAndLoad(page);
				const {renewal, renewal_consent, scopes, subject_claim, creates} = (await saved).postDataJSON();
				assert.deepEqual([subject_claim, creates.match, creates.login], ["oid", {hd: "example.org"}, "{email}"]);
				assert.deepEqual([renewal, renewal_consent, scopes.at(-1)], [true, true, "offline_access"]);
				await page.click(`${row} summary`);
				await page.click(`${row} >> text=Edit user sign-in`);
				await page.fill("#secret", "rotated");
				const changed = page.waitForRequest(request => request.method() === "PATCH");
				await submitAndLoad(page);
				assert.deepEqual((await changed).postDataJSON().creates, creates);

				await page.click("text=Add cluster");
				await page.fill("#issuer", given.issuer);
				await page.fill("#audience", "production");
				await page.fill("#robot", `${org}/pods`);
				await page.fill("#namespaces", "Shop; web");
				await page.waitForSelector("#namespaces:invalid");
				await page.fill("#namespaces", "shop, team-*");
				await page.click(SUBMIT);
				await page.waitForSelector("dialog >> text=existing robot");
				await page.fill("#robot", `${org}/cluster`);
				await submitAndLoad(page);
				assert.equal(await words(page, "tr:has-text('production') [data-label='Kubernetes pulls']"), "1 rule");
			},
			{login: admin, refused: answer => invalid(answer) || answer.url().endsWith(`/orgs/${org}/repos`)},
		);
	},

	async "an owner registers a repository while linking, and manages it, a team and webhooks"() {
		const urls = [await receiver("127.0.0.2"), await receiver("127.0.0.1")]; // only the second is allowed
		await open(
			async page => {
				const hooks = `/organizations/${org}/settings/hooks`;
				for (const url of urls) {
					await go(page, hooks);
					await page.click("text=Add webhook");
					await page.fill("#url", url);
					await page.check("dialog label:has-text('Deletions') input");
					await submitAndLoad(page);
				}
				const deliveries = page.url();

				await go(page, `/orgs/${org}/packages/container/web/settings`);
				await page.click("#source button");
				await page.fill("#repository", "https://git.example.org/acme/site.git");
				await page.click(SUBMIT);
				assert.match(await words(page, "#repository-error"), /is not registered/);
				await page.click("text=Register this repository");
				assert.equal(await page.inputValue("#repo-name"), "site");
				await page.click(SUBMIT);
				await page.waitForSelector("dialog .effect");
				await page.click(SUBMIT);
				await page.waitForSelector(`#source >> text=${org}/site`);

				const identity = JSON.stringify({issuer: given.issuer, kind: "repository", id: "1001"});
				await page.evaluate(([path, body]) => fetch(path, {method: "PUT", body}), [
					`/api/v3/repos/${org}/site/ci-identities`,
					identity,
				]);
				await go(page, `/orgs/${org}/repositories/site`);
				await page.click("text=Accept replacement");
				await page.fill("#ci-id", "2002");
				await page.click(SUBMIT);
				await page.waitForSelector(`text=${org}/site (ID 2002)`);
				assert.match(await words(page), /git\.example\.org\/acme\/site[^]*Linked packages\s+web/);
				await page.click("main button:text-is('Add user')");
				await page.fill("#grantee", stranger);
				await page.click(SUBMIT);
				await page.click(`[aria-label='Remove ${stranger}']`);
				await page.click(SUBMIT);
				await page.waitForSelector(`.grants >> text=${stranger}`, {state: "detached"});
				await page.click("text=Edit or rename");
				await page.fill("#repo-name", "website");
				await submitAndLoad(page);
				await page.click("button:text('Delete repository')");
				await page.fill("#confirm", "website");
				await submitAndLoad(page);
				assert.deepEqual(await page.locator("tbody .name").allInnerTexts(), ["api"]);

				await go(page, "/settings/repositories");
				await page.click("text=Register repository");
				await page.fill("#repo-name", "dotfiles");
				await submitAndLoad(page);
				assert.match(await words(page), /Repositories \/ dotfiles/);

				await go(page, `/orgs/${org}/teams/ops`);
				await page.click("text=Add member");
				await page.fill("#login", stranger);
				await page.click(SUBMIT);
				assert.match(await words(page, "#login-error"), /is not a member of .* also makes them a member/);
				await page.check("#join");
				await page.click(SUBMIT);
				await page.waitForSelector(`tbody >> text=${stranger}`);

				await reloadUntil(page, deliveries, /package\.link\s+\S+\s+202/);
				assert.match(await words(page, "tr:has-text('package.link')"), new RegExp(`${org}/web\\s+202 OK\\s+[\\d,]+\\sms`));
				await reloadUntil(page, hooks, /Connection failed/);
				assert.match(await words(page, "tbody"), /is a private address[^]*Connection failed[^]*202 OK/);

				await go(page, `/organizations/${given.spare}/settings/profile`);
				await page.click(".danger-zone button");
				await page.fill("#confirm", given.spare);
				await submitAndLoad(page);
				assert.ok(!(await words(page)).includes(given.spare));
			},
			{login, refused: invalid},
		);
	},

	async "a site admin restores and purges the packages of a deleted account"() {
		await open(
			async page => {
				const choose = async (name, text) => {
					await page.click(`tr:has-text('closed/${name}') summary`);
					await page.click(`tr:has-text('closed/${name}') button:text-is('${text}')`);
				};
				await go(page, "/admin/orphaned-packages?q=closed");
				await choose("junk", "Purge…");
				await page.fill("#confirm", "junk");
				await submitAndLoad(page);

				await choose("lib", "Restore all of this account…");
				await page.fill("#new-owner", org);
				await page.click(SUBMIT);
				await page.waitForSelector("dialog >> text=/Restored 1 of 2. web: .* Choose another name/");
				await Promise.all([redrawn(page), page.click("dialog >> text=Cancel")]);

				await choose("web", "Restore…");
				await page.fill("#new-owner", org);
				await page.fill("#name", "closed-web");
				await submitAndLoad(page);
				assert.match(await words(page), /No orphaned packages/);
			},
			{login: admin, refused: answer => answer.status() === 409},
		);
	},
});
