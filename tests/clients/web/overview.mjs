// The package page: labels, snippets, the README and its editor, redirects and search.
import assert from "node:assert/strict";
import {given, go, open, settled, tests, words} from "./client.mjs";

const {login: owner, digest, url} = given;
const home = `/users/${owner}/packages/container/package/app`;
const image = `${new URL(url).host}/${owner}/app`;
const README = `# Getting started

<p align="center" style="color:red" onclick="harmed=1">&copy; <kbd>Ctrl</kbd><br>two</p>

- [x] ~~done~~ &amp; www.example.org
- [ ] [guide](docs/guide.md) [top](#getting-started) [![build](https://example.org/b.svg)](https://example.org/ci)

| a | b |
|--:|---|
| 1 | 2 |

<details><summary>More</summary>

\`\`\`sh
echo "<a>"
\`\`\`

</details>

مرحبا

[bad](javascript:harmed=1) <a href=" java&#9;script:harmed=1" id="main">bad</a> <img src=x onerror="harmed=1">
<script>harmed=1</script><svg onload="harmed=1"></svg><form action="/"><input type="password"></form>`;

async function save(page, text) {
	await page.fill("#readme-text", text);
	await page.click("dialog [type=submit]");
}

await tests({
	async "the page shows the labels and snippets of latest"() {
		await open(
			async page => {
				await go(page, home);
				assert.match(await words(page, "aside"), /Source\s+git.test\/acme\/app\s+License\s+MIT/);
				assert.equal(await words(page, ".lead"), "Current");
				assert.equal(await words(page, ".pull code"), `docker pull ${image}:3.0.0`);
				await page.selectOption("[aria-label=Client]", "dockerfile");
				assert.equal(await words(page, ".pull code"), `FROM ${image}:3.0.0@${digest}`);
				await page.selectOption("[aria-label=Client]", "containerd");
				assert.ok((await words(page, ".pull code")).endsWith(` --user ${owner} ${image}:3.0.0`));
				await page.selectOption("[aria-label=Client]", "compose");
				assert.equal(await words(page, ".pull pre"), `services:\n  app:\n    image: ${image}:3.0.0`);
				await page.selectOption("[aria-label=Client]", "kubernetes");
				assert.match(await words(page), /docker-registry packhouse-pull[^]*imagePullSecrets:\s+- name: packhouse-pull/);
				assert.match(await page.getAttribute("a.chip:text-is('latest')", "href"), /\/app\/\d+\?tag=latest$/);
			},
			{login: owner},
		);
	},

	async "the pull command and the releases come first"() {
		await open(
			async page => {
				await go(page, home.replace(/app$/, "busy"));
				assert.match(await words(page, ".commands"), /^docker pull \S+\s+This package is not public[^\n]*$/);
				const tags = await page.locator("tbody .chip").allInnerTexts();
				assert.deepEqual(tags, ["1.10.0", "1.9.0", ...Array(8).fill("sha-000000000000…")]);
				assert.match(await page.getAttribute("tbody .chip >> nth=2", "title"), /^sha-[\da-f]{40}$/);
			},
			{login: owner},
		);
	},

	async "packages are listed by their last push, unless creation is chosen"() {
		await open(
			async page => {
				for (const [query, names] of [["", "busy few many app"], ["?sort=created", "busy many few app"]]) {
					await go(page, `/${owner}${query}`);
					assert.equal((await page.locator("tbody a.name").allInnerTexts()).join(" "), names);
				}
			},
			{login: owner},
		);
	},

	async "hidden tags are counted only if the page has loaded all tags"() {
		await open(
			async page => {
				for (const [name, rest] of Object.entries({few: "+2", many: "…"})) {
					await go(page, home.replace(/app$/, name));
					assert.equal(await words(page, ".tags .quiet"), rest);
				}
			},
			{login: owner},
		);
	},

	async "the README renders as on GitHub, and concurrent edits conflict"() {
		await open(
			async (page, _requests, context) => {
				const other = await context.newPage();
				for (const tab of [other, page]) {
					await go(tab, home);
					await tab.click("text=Add a README");
				}
				await save(other, "From the other tab");
				await other.waitForSelector(".readme .prose p");
				await page.fill("#readme-text", README);
				await page.click("dialog button:text-is('Preview')");
				await page.waitForSelector("dialog .prose del");
				await page.click("dialog [type=submit]");
				await page.waitForSelector("dialog pre:text-is('From the other tab')");
				await page.waitForSelector("dialog [type=submit]:not([aria-busy])");
				await page.click("dialog [type=submit]");
				await page.waitForSelector(".readme .prose del");
				for (const selector of [
					"h3#user-content-getting-started",
					"a[href='#user-content-getting-started']:text-is('top')",
					"p[align=center]:has-text('©') > kbd + br",
					"li > input:checked:disabled",
					"a[href='http://www.example.org/']",
					"a[href='https://git.test/acme/app/blob/HEAD/docs/guide.md']",
					"a[href='https://example.org/ci'] > .image",
					"td[align=right]",
					"details:has(summary) pre + button",
					"p:dir(rtl)",
				])
					assert.equal(await page.locator(`.readme .prose ${selector}`).count(), 1, selector);
				assert.equal(await page.$eval("td[align=right]", cell => getComputedStyle(cell).textAlign), "right");
				assert.equal(await page.textContent(".readme pre"), 'echo "<a>"\n');
				const hostile = "script, img, form, [type=password], [style], [onclick], [onload], #main, [href*=script]";
				assert.equal(await page.locator(`.prose :is(${hostile})`).count(), 0);
				assert.equal(await page.evaluate(() => window.harmed), undefined);

				await page.click(".readme button:text-is('Edit')");
				await save(page, "<b>".repeat(60000));
				await page.waitForSelector(".readme >> text=too complex");
			},
			{login: owner, refused: response => response.status() === 409},
		);
	},

	async "references in the address bar and the search open their version"() {
		await open(
			async page => {
				const search = text => `/search?${new URLSearchParams({q: text})}`;
				for (const [address, expected] of [
					[`/${owner}/app:1.1.1`, /\/app\/\d+\?tag=1.1.1$/],
					[search(`docker pull ${image}:latest`), /\/app\/\d+\?tag=latest$/],
					[search(digest), /\/app\/\d+$/],
					[search(digest.slice(0, 19)), /\/app\/\d+$/],
					[search(digest.slice(7, 19)), /\/app\/\d+$/],
				]) {
					await page.goto(address, {waitUntil: "commit"});
					await page.waitForURL(expected);
					await settled(page);
				}
				await go(page, `/users/${owner}/packages/container/app/versions?q=${digest.slice(7, 19)}`);
				assert.match(await words(page, "tbody"), /latest/);
				await go(page, `/${owner}/app:none`);
				assert.match(await words(page), /no version “none”/);
				await go(page, search(owner));
				assert.match(await words(page, "table"), /app/);
			},
			{login: owner},
		);
	},

	async "private, missing and unknown addresses look the same"() {
		await open(
			async page => {
				const texts = new Set();
				for (const address of [`/${owner}/app`, `/${owner}/none`, "/settings/none"]) {
					await go(page, address);
					texts.add(await words(page, "main .empty"));
				}
				assert.equal(texts.size, 1);
			},
			{refused: response => [401, 404].includes(response.status())},
		);
	},

	async "the page of a deleted package offers to restore it"() {
		await open(
			async page => {
				await go(page, home);
				assert.match(await words(page, "aside"), /Tagged images\s+2, with 3 tags/);
				await page.evaluate(() => fetch("/api/v3/user/packages/container/app", {method: "DELETE", body: ""}));
				await go(page, home);
				assert.match(await words(page, "h1"), /app was deleted/);
				await page.click("button:text-is('Restore')");
				await page.waitForSelector("text=Use this image");
			},
			{login: owner, refused: response => response.status() === 404},
		);
	},
});
