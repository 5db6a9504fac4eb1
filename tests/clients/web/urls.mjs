// URLs: those in API responses and GitHub's lead to the right page, and each state of a page has its own URL. Also runs
// behind a proxy that decodes paths.
import assert from "node:assert/strict";
import {given, go, open, settled, tests, words} from "./client.mjs";

const {house, login, org, team} = given;
const VERSIONS = `/orgs/${org}/packages/container/many/versions`;

const rows = page => page.locator("tbody tr[data-row]").count();
const titled = (page, title) =>
	page.waitForFunction(text => document.querySelector("h1")?.innerText === text, title);
const ask = (page, path) => page.evaluate(async one => (await fetch(`/api/v3/${one}`)).json(), path);

await tests({
	async "package URLs from the API and from GitHub open the package page"() {
		await open(
			async page => {
				const [{id}] = await ask(page, `orgs/${org}/packages/container/package/versions`);
				for (const name of ["package", String(id), "team/app", "team/versions"]) {
					const path = `orgs/${org}/packages/container/${encodeURIComponent(encodeURIComponent(name))}`;
					const about = await ask(page, path),
						[version] = await ask(page, `${path}/versions`);
					const github = `/${org}/any/pkgs/container/${encodeURIComponent(name)}`;
					assert.equal(new URL(about.html_url).origin, given.url);
					assert.equal(version.package_html_url, about.html_url);
					for (const [address, title, tag] of [
						[about.html_url, `${org} / ${name}`],
						[version.html_url, `${org} / ${name}`, "v1"],
						[github, `${org} / ${name}`],
						[`${github}/${version.id}`, `${org} / ${name}`, "v1"],
					]) {
						await page.goto(address, {waitUntil: "commit"}); // some lead on
						await titled(page, title);
						if (tag) await page.waitForSelector(`.title h2:has-text('${tag}')`);
					}
					await page.click(".masthead nav >> text=Versions");
					await page.waitForURL(/[/]versions$/);
					await titled(page, `${org} / ${name}`);
				}
			},
			{login},
		);
	},

	async "all other URLs in API responses open their pages"() {
		await open(
			async page => {
				const {name} = await ask(page, `orgs/${house}/teams/${team}`);
				for (const [path, title] of [
					["user", login],
					[`orgs/${org}`, org],
					[`repos/${house}/shop`, house],
					[`orgs/${house}/teams/${team}`, name],
				]) {
					await go(page, (await ask(page, path)).html_url);
					assert.ok((await page.locator(".title").allInnerTexts()).join().includes(title), path);
				}
				const {documentation_url} = await ask(page, "orgs/nobody-has-this-name");
				await go(page, documentation_url);
				assert.match(await words(page, ".here"), /^Get an organization/);
			},
			{login, refused: answer => answer.status() === 404},
		);
	},

	async "back, forward, reload and a new window keep the filter, order and page"() {
		await open(
			async (page, _requests, context) => {
				await go(page, `/orgs/${org}/packages`);
				await page.selectOption(".filters select", "public");
				await page.waitForURL(/visibility=public/);
				await settled(page);
				assert.equal(await rows(page), 1);
				await page.goBack();
				await settled(page);
				assert.ok((await rows(page)) > 1);
				await go(page, VERSIONS);
				// by their links: how long ago each was pushed changes meanwhile
				const listed = one => one.locator("tbody a").allInnerTexts(),
					first = await listed(page);
				assert.equal(await rows(page), 30);
				await page.selectOption(".bar select", "downloads");
				await page.waitForURL(/sort=downloads/);
				await settled(page);
				await page.click("a[rel=next]");
				await page.waitForURL(/after=/);
				await settled(page);
				const second = await listed(page);
				assert.notDeepEqual(second, first);
				assert.match(await page.getAttribute("a[rel=prev]", "href"), /[?]sort=downloads$/);
				const same = async one => {
					await settled(one);
					assert.deepEqual(await listed(one), second);
					assert.equal(await one.inputValue(".bar select"), "downloads");
				};
				await page.reload();
				await same(page);
				const other = await context.newPage();
				await other.goto(page.url());
				await same(other);
				await page.fill(".find input", "V07");
				await page.press(".find input", "Enter");
				await page.waitForURL(/q=V07/);
				await settled(page);
				assert.match(await words(page, "tbody"), /^\s*v07\s/);
				assert.equal(await page.inputValue(".find input"), "V07");
				await page.goBack();
				await same(page);
				await page.goForward();
				await settled(page);
				assert.match(await words(page, "tbody"), /^\s*v07\s/);
			},
			{login},
		);
	},
});
