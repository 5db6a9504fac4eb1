// Every page on a small screen, in the dark theme, in Chinese, by keyboard and with hostile texts, and the size and
// request count of each page.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, preloadAxe, settled, tests, widthFaults, words} from "./client.mjs";

const {login, org, house} = given;
const PACKAGE = `/orgs/${org}/packages/container`;
const PAGES = {
	"/login": null,
	"/setup": null,
	"/": login,
	[`/${given.full}`]: login,
	[`/${org}`]: login,
	[`/orgs/${org}/packages`]: login,
	[`${PACKAGE}/package/web`]: login,
	[`${PACKAGE}/web/versions`]: login,
	[`${PACKAGE}/web/versions?view=deleted`]: login,
	[`${PACKAGE}/web/versions?tag=1.2.0`]: login,
	[`${PACKAGE}/package/hostile`]: login,
	[`${PACKAGE}/hostile/${given.version}`]: login,
	[`${PACKAGE}/hostile/settings`]: login,
	[`${PACKAGE}/hostile/storage`]: login,
	[`${PACKAGE}/hostile/hooks`]: login,
	[`${PACKAGE}/hostile/policy`]: login,
	"/settings/tokens/new": login,
	[`/orgs/${house}/people`]: login,
	[`/orgs/${house}/teams`]: login,
	[`/orgs/${house}/teams/${given.team}`]: login,
	[`/orgs/${house}/repositories`]: login,
	[`/orgs/${house}/repositories/shop`]: login,
	[`/orgs/${house}/security`]: login,
	"/settings/profile": login,
	"/settings/security": login,
	"/settings/repositories": login,
	"/settings/deleted": login,
	"/settings/storage": login,
	"/settings/hooks": login,
	"/settings/remotes": login,
	"/settings/access": login,
	[`/organizations/${house}/settings/access`]: login,
	"/settings/delegations": login,
	[`/organizations/${house}/settings/profile`]: login,
	[`/organizations/${house}/settings/delegations`]: login,
	[`/organizations/${house}/settings/packages`]: login,
	[`/organizations/${house}/settings/roles`]: login,
	[`/organizations/${house}/settings/robots`]: login,
	[`/organizations/${house}/settings/sso`]: login,
	[`/organizations/${house}/settings/groups`]: login,
	[`/organizations/${house}/settings/deleted`]: login,
	[`/organizations/${house}/settings/storage`]: login,
	[`/organizations/${house}/settings/policy`]: login,
	[`/organizations/${house}/settings/hooks`]: login,
	[`/organizations/${house}/settings/remotes`]: login,
	[`/organizations/${house}/settings/audit-log`]: login,
	"/help": null,
	[`/search?q=${org.slice(0, 3)}`]: login,
	"/admin": given.admin,
	"/admin/users": given.admin,
	"/admin/organizations": given.admin,
	"/admin/issuers": given.admin,
	"/admin/sign-in": given.admin,
	"/admin/groups": given.admin,
	"/admin/packages": given.admin,
	"/admin/scanners": given.admin,
	"/admin/jobs": given.admin,
	"/admin/settings": given.admin,
	"/admin/sites": given.admin,
	"/admin/blocks": given.admin,
	"/admin/orphaned-packages": given.admin,
	"/admin/directories": given.admin,
	"/admin/github": given.admin,
	"/admin/hooks": given.admin,
	"/admin/remotes": given.admin,
	"/admin/access": given.admin,
	"/admin/delegations": given.admin,
	"/admin/audit-log": given.admin,
};

// An audit costs several times as much as loading a page, so the full run audits only a sample.
const isAudited = address => given.auditsEveryPage || /^\/(login|admin)?$|package\/web$|hostile\/settings/.test(address);

/** Asserts the page's language and that hostile texts are escaped. Returns its layout and accessibility faults. */
async function pageFaults(page, address, language) {
	assert.equal(await page.getAttribute("html", "lang"), language);
	assert.equal(await page.evaluate(() => window.harmed), undefined);
	assert.equal(await page.locator("main img, main script, main iframe, main [href^='javascript']").count(), 0);
	return isAudited(address) ? layoutFaults(page) : widthFaults(page);
}

await tests({
	async "pages are accessible on a phone, in the dark theme and in Chinese"() {
		const faults = [];
		for (const who of [login, given.admin])
			await open(
				async page => {
					await preloadAxe(page);
					for (const address of Object.keys(PAGES).filter(one => (PAGES[one] ?? login) === who)) {
						await go(page, address);
						faults.push(...(await pageFaults(page, address, "zh")));
					}
				},
				{login: who, viewport: {width: 360, height: 800}, colorScheme: "dark", locale: "zh-CN"},
			);
		assert.deepEqual(faults, []);
	},

	async "the chosen language and theme persist"() {
		await open(
			async page => {
				await go(page, "/");
				const paper = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
				const before = await paper();
				await page.click(".menu summary");
				await page.selectOption(".preferences select >> nth=1", "dark");
				assert.notEqual(await paper(), before);
				await page.selectOption(".preferences select >> nth=0", "zh");
				await page.waitForFunction(() => document.documentElement.lang === "zh");
				await settled(page);
				assert.match(await words(page), /软件包/);
				assert.notEqual(await paper(), before);
			},
			{login},
		);
	},

	async "the UI can be used by keyboard"() {
		await open(
			async page => {
				await go(page, `/${org}`);
				await page.keyboard.press("j");
				await page.keyboard.press("j");
				await page.keyboard.press("k");
				const name = await page.evaluate(() => document.activeElement.textContent);
				await page.keyboard.press("Enter");
				await page.waitForURL(/\/package\//);
				await settled(page);
				assert.match(await words(page, "h1"), new RegExp(name));
				await page.keyboard.press("?");
				await page.waitForSelector("dialog");
				await page.keyboard.press("Escape");
				await page.waitForSelector("dialog", {state: "detached"});
				await page.keyboard.press("Tab");
				assert.equal(await page.evaluate(() => document.activeElement !== document.body), true);
			},
			{login},
		);
	},

	async "pages are accessible on a desktop, fit a tablet, and stay within their size and request budgets"() {
		const faults = [];
		for (const who of [null, login, given.admin])
			await open(
				async (page, requests, context) => {
					if (who === given.admin) await go(page, "/admin"); // which elevates the session, once
					await preloadAxe(page);
					const session = await context.newCDPSession(page);
					await page.addInitScript(() => {
						const {fetch} = window;
						window.fetched = [];
						window.fetch = (address, options) => {
							window.fetched.push(new URL(address, location.href).href);
							return fetch(address, options);
						};
					});
					let bytes = 0;
					await session.send("Network.enable");
					await session.send("Network.setCacheDisabled", {cacheDisabled: true});
					session.on("Network.loadingFinished", ({encodedDataLength}) => (bytes += encodedDataLength));
					for (const address of Object.keys(PAGES).filter(one => PAGES[one] === who && isAudited(one))) {
						requests.length = bytes = 0;
						await go(page, address);
						const elements = await page.locator("*").count();
						console.log(`  ${address}: ${requests.length} requests, ${bytes} bytes, ${elements} elements`);
						// That package's README alone has 160 kB.
						if (!address.endsWith("/package/hostile"))
							assert.ok(bytes <= 100000 && elements <= 2000, address);
						const asked = requests.map(one => one.url());
						assert.ok(asked.length <= (address.includes("/repositories/") ? 11 : 10), address);
						assert.deepEqual(asked, [...new Set(asked)]); // or a script did not take what was preloaded
						const unused = await page.evaluate(() =>
							[...document.querySelectorAll("link[rel=preload]")]
								.map(one => one.href)
								.filter(one => !window.fetched.includes(one)),
						);
						assert.deepEqual(unused, [], address);
						faults.push(...(await pageFaults(page, address, "en")));
						const desktop = page.viewportSize();
						await page.setViewportSize({width: 768, height: 1024});
						faults.push(...(await widthFaults(page)));
						await page.setViewportSize(desktop);
					}
				},
				{login: who, fresh: true},
			);
		assert.deepEqual(faults, []);
	},

	async "versions can be selected and opened on a phone"() {
		await open(
			async page => {
				await go(page, `${PACKAGE}/web/versions`);
				await page.check("thead input");
				assert.equal(await page.locator("tbody input:not(:checked)").count(), 0);
				await page.locator("main tbody a:visible").first().click();
				await page.waitForURL(/\/web\/\d+[?]tag=/);
				await settled(page);
			},
			{login, viewport: {width: 360, height: 760}},
		);
	},
});
