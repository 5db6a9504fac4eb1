// The dashboards and the sorted package lists, with the data of showcase.py.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, redrawn, reloadUntil, settled, tests, words} from "./client.mjs";

const {owner, member} = given;
const names = page => page.locator("tbody td:first-child .name").allInnerTexts();
const number = text => Number(text.replace(/\D/g, ""));

async function follow(page, selector, url) {
	await page.click(selector);
	await page.waitForURL(url);
	await settled(page);
}

await tests({
	async "the home page lists what needs attention"() {
		await open(
			async page => {
				await reloadUntil(page, "/", /images in use have critical[^]*versions are refused[^]*labs has used up/);
				assert.match(await words(page, ".attention"), /A pull rule of labs is failing[^]*release pipeline · Expires in 3 days/);
				assert.deepEqual(await layoutFaults(page), []);
				const [used] = /[\d.]+\s\w+ of [\d.]+\s\w+/.exec(await words(page, ".attention"));
				await follow(page, "text=labs has used up", /labs\/settings\/storage$/);
				assert.ok((await words(page)).includes(used), used);
				await follow(page, "header a:has-text('Packhouse')", /\/$/);
				await follow(page, "tbody a:text-is('1.3.0')", /tag=1\.3\.0$/);
				await follow(page, "a:text-is('Compare')", /base=1\.2\.1&head=1\.3\.0$/);
				await page.waitForSelector(".verdict");
			},
			{login: owner},
		);
	},

	async "failing webhooks and expired tokens need attention"() {
		const webhooks = [{id: 7, owner: "acme", package: "shop", receiver: "ci.test", problem: "failing"}],
			tokens = [{id: 1, owner: "acme", robot: "acme+ci", note: "", expires_at: "2020-01-01T00:00:00Z", expired: true}];
		await open(
			async page => {
				const json = {package_count: 0, quotas: [], remotes: [], tokens, webhooks};
				await page.route("**/api/v3/dashboard*", route => route.fulfill({json}));
				await go(page, "/acme");
				assert.match(await words(page, ".attention"), /acme\+ci has expired[^]*acme\/shop is failing\s+ci\.test/);
				assert.equal(await page.getAttribute("text=A webhook of", "href"), "/orgs/acme/packages/container/shop/hooks?hook=7");
			},
			{login: owner},
		);
	},

	async "an organization's figures agree with the lists behind them"() {
		await open(
			async page => {
				await go(page, "/acme");
				assert.match(await words(page, ".masthead"), /Acme Corporation\s+Services and base images/);
				assert.doesNotMatch(await words(page), /labs/);
				assert.equal((await names(page))[0], "shop");
				const pulls = number(await words(page, ".headline:has-text('Pulls') strong"));
				await follow(page, ".headline:has-text('Pulls')", /orgs\/acme\/packages\?sort=pulls$/);
				const cells = (await page.locator("td[data-label=Pulls]").allInnerTexts()).map(number);
				assert.deepEqual(cells, cells.toSorted((a, b) => b - a));
				assert.equal(cells.reduce((sum, one) => sum + one), pulls);
				await follow(page, "th >> text=Size", /sort=size$/);
				assert.match(await words(page, "tbody tr"), /^shop[^]*1\.3\.0\s*latest/);
				await follow(page, "th >> text=Vulnerabilities", /sort=tag_severity$/);
				await go(page, "/orgs/acme/packages?sort=severity");
				assert.match(await words(page, "tbody tr"), /2 critical/i);
				assert.match(await words(page, "thead"), /Vulnerabilities\s+in all versions/);
				assert.deepEqual(await layoutFaults(page), []);
				await go(page, "/hub");
				assert.match(await words(page, ".masthead"), /Cache of /);
			},
			{login: owner},
		);
	},

	async "the common questions take at most three clicks from the home page"() {
		await open(
			async page => {
				const answer = async (...clicks) => {
					await go(page, "/");
					for (const click of clicks) await Promise.all([redrawn(page), click()]).then(() => settled(page));
					return words(page);
				};
				const on = selector => () => page.click(selector);
				const enter = (field, text) => () => page.fill(field, text).then(() => page.press(field, "Enter"));
				assert.match(await answer(enter("#search", "CVE-2021-44228")), /images, [1-9] running[^]*billing[^]*production/);
				assert.match(await answer(on("a.chip:text-is('2.2.0')"), on(".tabs a:has-text('Vulnerabilities')")), /log4j-core[^]*2\.17/);
				assert.match(await answer(on("text=versions are refused")), /reports[^]*CVE-2020-14343/);
				assert.match(await answer(on(".headline:has-text('Storage')")), /acme\/shop/);
				assert.match(await answer(on(".sections >> text=Administration")), /Last backup[^]*labs/);
				assert.match(await answer(on("a.chip:text-is('1.3.0')"), on("a:text-is('Compare')"), enter("#base", "1.2.0")), /CVE-2021-44228/);
			},
			{login: owner},
		);
	},

	async "a package's page warns that a pull or a push would fail, and keeps the actions for a selection in view"() {
		await open(
			async page => {
				await go(page, "/orgs/acme/packages/container/package/reports");
				assert.match(await words(page, ".box:has-text('Use this image')"), /A pull policy refuses this version/);
				await go(page, "/orgs/labs/packages/container/package/trainer");
				assert.match(await words(page, ".note"), /labs has reached its storage quota/);
				await go(page, "/orgs/acme/packages/container/package/charts%2Fshop");
				assert.doesNotMatch(await words(page), /has no README|Platforms/);
				await go(page, "/orgs/acme/packages/container/shop/versions?view=all");
				await page.check("tbody input");
				assert.match(await words(page, ".selection"), /1 selected/);
				assert.ok((await page.locator(".selection").boundingBox()).y < page.viewportSize().height);
				assert.deepEqual(await layoutFaults(page), []);
			},
			{login: owner},
		);
	},

	async "a member sees only readable packages, also in suggestions"() {
		await open(
			async page => {
				await go(page, "/");
				assert.doesNotMatch(await words(page), /billing|shop|labs|quota|token/);
				assert.equal(await words(page, ".headline:has(:text-is('Packages')) strong"), "7");
				assert.match(await words(page), /Storage of packages you can read/);
				assert.deepEqual(await layoutFaults(page), []);
				await page.fill(".search input", "gate");
				await page.waitForSelector('#search-found >> text="acme/gateway"');
			},
			{login: member, viewport: {width: 360, height: 800}, colorScheme: "dark"},
		);
	},

	async "hidden clusters are not reported as none, and a wrong address explains itself"() {
		await open(
			async page => {
				await go(page, "/security?q=libc6");
				assert.match(await words(page), /\d+ images\s+Who pulled these images\?\s+Export CSV\s+You can see which images are running only[^]*Hidden/);
				await go(page, "/security?q=libc6&running=true");
				assert.match(await words(page), /running only in packages[^]*No scanned image matches/);
				await page.goto("/security?view=images&page=9", {waitUntil: "commit"});
				await page.waitForURL(/page=1$/);
				await page.waitForSelector("tbody tr");
				await go(page, "/security?owner=nobody");
				assert.match(await words(page), /“owner” must be the login/);
			},
			{login: member, refused: response => response.status() === 422},
		);
	},

	async "running images come first, although the first page of the result has none"() {
		await open(
			async page => {
				await page.route(/v3\/inventory\?(?!.*(running|cursor))/, async route => {
					const json = await (await route.fetch()).json();
					await route.fulfill({json: {...json, matches: Array.from({length: 100}, (_, n) => ({...json.matches[0], digest: `sha256:${n}`, running: []})), cursor: "next"}});
				});
				await go(page, "/security?q=CVE-2021-44228");
				assert.match(await words(page), /At least 102 images, at least 2 running/);
				assert.match(await words(page, "tbody tr"), /production/);
			},
			{login: owner},
		);
	},

	async "a dialog that is taller than the window opens at its top, with its buttons in view"() {
		await open(
			async page => {
				await go(page, "/organizations/acme/settings/policy");
				await page.selectOption("select:has(option[value=high])", "high");
				await page.click("button:text-is('Save policy')");
				await page.waitForSelector("dialog tbody tr");
				assert.ok(await page.$eval("dialog", dialog => dialog.scrollHeight > dialog.clientHeight && dialog.scrollTop === 0));
				assert.ok((await page.locator("dialog [type=submit]").boundingBox()).y < 360);
			},
			{login: owner, viewport: {width: 1280, height: 400}},
		);
	},

	async "Compare finds the previous version on a later page of tags, and labels the counts of all platforms"() {
		await open(
			async page => {
				await page.route(/tags\?sort=updated/, async route => {
					const url = route.request().url();
					if (url.endsWith("&page=2")) return route.fulfill({response: await route.fetch({url: url.replace(/&page=2$/, "")})});
					return route.fulfill({json: [], headers: {Link: `<${url}&page=2>; rel="last"`}});
				});
				await go(page, "/orgs/acme/packages/container/shop/versions?base=&head=1.1.0");
				assert.equal(await page.inputValue("#base"), "1.0.0");
				await go(page, `${await page.getAttribute(".compare .hint a", "href")}?platform=linux/arm64`);
				assert.match(await words(page, ".version-title"), /linux\/arm64\s+On all platforms:/);
			},
			{login: owner},
		);
	},

	async "the search leads to components, and asks a visitor to sign in for a CVE"() {
		await open(
			async page => {
				await go(page, "/search?q=log4j-core 2.14.1");
				await follow(page, "text=Search the components of images", /security\?q=/);
				assert.match(await words(page), /Similar names:\s*log4j-core/);
			},
			{login: owner},
		);
		await open(async page => {
			await page.goto("/search?q=CVE-2023-2976", {waitUntil: "commit"});
			await page.waitForURL(/login\?return_to=%2Fsecurity/);
		});
	},

	async "the home page has no alarms for the packages of other organizations"() {
		await open(
			async page => {
				await go(page, "/");
				assert.match(await words(page, ".attention"), /critical vulnerabilities/);
				await page.evaluate(login => fetch(`/api/v3/orgs/acme/members/${login}`, {method: "DELETE"}), member);
				await go(page, "/");
				assert.match(await words(page), /Nothing needs attention[^]*gateway/);
			},
			{login: member},
		);
	},

	async "the screenshots for README.md are taken"() {
		await open(
			async page => {
				await go(page, "/acme");
				await page.screenshot({path: `${given.pictures}/dashboard.png`});
				await page.setViewportSize({width: 1280, height: 900});
				await follow(page, "tbody a:text-is('1.3.0')", /tag=1\.3\.0$/);
				await page.screenshot({path: `${given.pictures}/version.png`});
			},
			{login: owner, viewport: {width: 1120, height: 576}},
		);
	},
});
