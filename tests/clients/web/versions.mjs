// Version lists, the version page, comparisons, rollback and the retention form. test_web_versions.py pushes the images.
import assert from "node:assert/strict";
import {readFile} from "node:fs/promises";
import {given, go, open, redrawn, settled, tests, words} from "./client.mjs";

const {login, path} = given;
const VERSIONS = `/${path}/versions`;
const axe = await readFile(new URL("node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

const call = (page, method, part, body) =>
	page.evaluate(
		async ([address, options]) => (await fetch(address, options)).json(),
		[`/api/v3/${path}/${part}`, {method, headers: {"Content-Type": "application/json"}, body: JSON.stringify(body)}],
	);
const row = text => `tbody tr:has(:text-is('${text}'))`;
const section = title => `section:has(> h2:text-is('${title}'))`;

/** Clicks an element that loads a page. */
async function follow(page, selector) {
	await Promise.all([redrawn(page), page.click(selector)]);
	await settled(page);
}

async function assertAccessible(page) {
	await page.evaluate(axe);
	const {violations} = await page.evaluate(() =>
		window.axe.run({runOnly: ["wcag2a", "wcag2aa", "wcag21aa", "wcag22aa"], resultTypes: ["violations"]}),
	);
	assert.deepEqual(
		violations.map(one => [one.id, one.nodes.map(node => node.html)]),
		[],
	);
	assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
}

await tests({
	async "a visitor sees marks, signatures and related versions, and compares versions"() {
		await open(async (page, requests) => {
			await go(page, VERSIONS);
			assert.match(await words(page, row("1.1.0")), /Signed\s+SBOM\s+Immutable/);
			assert.match(await words(page, row("multi-2")), /Signed/);
			assert.doesNotMatch(await words(page, row("1.0.0")), /Signed|SBOM|Immutable/);
			assert.equal(await page.locator("tbody tr").count(), 5);
			assert.doesNotMatch(await words(page, "thead"), /\bBy\b/);
			assert.equal(requests.filter(one => /[/]api[/].*[/](versions|tags)[/]/.test(one.url())).length, 0);
			assert.equal(await page.getAttribute("a:text-is('Compare')", "href"), "?base=multi-2&head=spare");

			await follow(page, "tbody a:text-is('multi-2')");
			assert.match(await words(page, section("Annotations")), /channel\s+beta/);
			await follow(page, ".tabs a:text-is('Attachments (1)')");
			assert.match(await words(page, section("Signatures")), /cosign tag.*cosign verify .*--key cosign.pub --insecure-ignore-tlog \S+@sha256:/s);
			await follow(page, ".tabs a:text-is('Layers')");
			assert.match(await words(page), /multi-2 · linux.amd64.*1 layer,/s);
			await Promise.all([redrawn(page), page.selectOption("[aria-label=Platform]", "linux/arm64")]);
			assert.match(await words(page, "main:has(.steps)"), /multi-2 · linux.arm64.*2 layers,/s);
			await follow(page, "[aria-label=Version] a:text-is('Overview')");
			await follow(page, "aside a:has(code)");
			assert.match(await words(page), /multi-2 · linux.arm64.*part of multi-2/s);
			await go(page, VERSIONS);
			await follow(page, "tbody a:text-is('1.1.0')");
			assert.match(await words(page, section("Labels")), /team\s+core/);
			await follow(page, ".tabs a:has-text('Attachments')");
			await follow(page, "tbody a:text-is('SBOM')");
			assert.match(await words(page, ".note"), /This SBOM is attached to 1.1.0/);

			await go(page, `${VERSIONS}?base=multi-1&head=multi-2`);
			assert.match(await words(page, section("Platforms")), /Unchanged\s+linux.amd64.*Changed\s+linux.arm64.*Removed\s+linux.s390x/s);
			assert.match(await words(page, section("Layers")), /Unchanged.*Added/s);
			assert.match(await words(page, ".compared"),
				/^Vulnerabilities\s+Not compared\s+Layers\s+1 new, 0 removed\s+linux.arm64.*Configuration\s+1 changed\s+linux.arm64: channel/s);
			assert.equal(await page.locator(".verdict").count(), 0);
			await Promise.all([redrawn(page), page.selectOption("[aria-label=Platform]", "linux/amd64")]);
			assert.doesNotMatch(await words(page, section("Layers")), /Added|Removed/);
			assert.match(await words(page, ".compared"), /Files\s+Same layers/);
			await follow(page, ".compared a:has-text('Vulnerabilities')");
			assert.match(await words(page, ".verdict"), /could not be compared.*no scanner.*multi-1 has platforms.*linux.s390x/s);
			await go(page, `${VERSIONS}?base=multi-1&head=multi-2&tab=files`);
			assert.match(await words(page, "#files"), /files could not be compared.*not a tar archive/);
			await follow(page, ".tabs a:text-is('Configuration')");
			assert.match(await words(page, section("Index annotations")), /Added\s+channel\s+beta/);
			await page.fill("#head", "missing");
			await follow(page, "button:text-is('Compare')");
			assert.match(await words(page), /no such tag or digest/);
		});
	},

	async "the pages fit a phone and are accessible"() {
		await open(
			async page => {
				await go(page, VERSIONS);
				await assertAccessible(page);
				await follow(page, "tbody a:text-is('1.1.0')");
				await assertAccessible(page);
				for (const query of ["base=1.0.0&head=1.1.0", "base=multi-1&head=multi-2"]) {
					await go(page, `${VERSIONS}?${query}`);
					await assertAccessible(page);
				}
			},
			{viewport: {width: 360, height: 740}, colorScheme: "dark", locale: "zh-CN"},
		);
	},

	async "an owner rolls back, removes a tag, deletes a version and saves a retention rule"() {
		await open(
			async page => {
				await go(page, `${VERSIONS}?tag=prod#history`);
				await follow(page, "text=Compare with previous");
				assert.match(await words(page, section("Layers")), /4\skB → 5\skB \(\+1\skB\).*downloads 2\skB.*Unchanged.*Removed.*Added/s);
				await follow(page, ".tabs a:text-is('Configuration')");
				assert.match(await words(page, section("Configuration")), /Changed\s+Cmd\s+\["serve"]\s+\["serve","--fast"]$/);
				assert.match(await words(page, `${section("Environment")} tbody`), /^Changed\s+MODE\s+a=b\s+c\s+Added\s+NEW\s+<b>\s+Removed\s+OLD\s+1\s*$/);
				assert.match(await words(page, section("Labels")), /team\s+web\s+core/);
				await go(page, `${VERSIONS}?tag=prod#history`);
				await page.click("button:text-is('Roll back')");
				await page.waitForSelector("dialog >> text=Roll back prod?");
				assert.equal((await call(page, "GET", "tags/prod")).digest, given.new);
				await follow(page, "dialog [type=submit]");
				assert.equal((await call(page, "GET", "tags/prod")).digest, given.old);

				await go(page, `${VERSIONS}?q=pr-1`);
				assert.match(await words(page, "tbody"), /pr-1\s+1\.0\.0/);
				await page.check("tbody input");
				await page.click(".selection button");
				assert.match(await words(page, "dialog"), /Deleted tab for 30 days/);
				assert.notEqual(await page.evaluate(() => document.activeElement.tagName), "BUTTON");
				await assertAccessible(page);
				await follow(page, "text=Remove only pr-1");
				const [kept] = await call(page, "GET", `versions?digest=${given.old}`);
				assert.deepEqual(kept.metadata.container.tags.toSorted(), ["1.0.0", "prod"]);

				await go(page, `/${path}/${(await call(page, "GET", "tags/latest")).version_id}?tag=pr-2`);
				assert.equal(await words(page, "h2"), "pr-2");
				assert.equal(await page.locator("li:has-text('1.1.0') [aria-label='Immutable tag']").count(), 1);
				assert.equal(await page.locator("[aria-label='Remove tag 1.1.0']").count(), 0);
				await go(page, `/${path}/${(await call(page, "GET", "tags/spare")).version_id}`);
				await page.click("button:text-is('Delete…')");
				await follow(page, "dialog >> text=Delete 1 version");
				await go(page, `${VERSIONS}?view=deleted`);
				assert.match(await words(page, "tbody"), /spare/);
				assert.equal(await page.locator("tbody a").count(), 0);

				await call(page, "PUT", "quota", {size: 1000});
				await go(page, `/${path}/storage`);
				assert.match(await words(page), /of 1\skB\s+Over quota.*Pushes are rejected/s);
				await page.click("text=Add rule");
				for (const [id, text] of Object.entries({name: "old", tags: "multi-*", newest: "1", pushed: ""}))
					await page.fill(`#${id}`, text);
				await page.click("dialog [type=submit]");
				await page.waitForSelector("main :text-is('Unsaved changes')");
				const leaving = page.waitForEvent("dialog").then(dialog => dialog.dismiss().then(() => dialog.type()));
				await page.evaluate(() => document.querySelector(".masthead a").click());
				assert.equal(await leaving, "beforeunload");
				await page.fill("#minimum_age", "soon");
				await page.click("main button:text-is('Save')");
				await page.waitForSelector("#minimum_age-error >> text=Enter a duration");
				await page.fill("#minimum_age", "2 days");
				await page.click("main button:text-is('Save')");
				assert.match(await words(page, "dialog"), /Now: 0 images.*minimum age \(2 days\): 1 image would.*multi-1\s+Would be deleted by “old”/s);
				await assertAccessible(page);
				assert.deepEqual((await call(page, "GET", "retention")).rules, []);
				await page.click("text=Save rules");
				await page.waitForSelector("main :text-is('Unsaved changes')", {state: "detached"});
				const saved = await call(page, "GET", "retention");
				assert.deepEqual([saved.minimum_age, saved.rules.length], ["2 days", 1]);
			},
			{login, refused: answer => [409, 422].includes(answer.status())},
		);
	},
});
