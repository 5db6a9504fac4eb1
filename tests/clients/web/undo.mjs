// Undoing a cleanup, purging a selection, and the page of a deleted tag. test_web_versions.py has pruned pr-*.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, redrawn, settled, tests, words} from "./client.mjs";

const {login, path, name, images} = given;
const DELETED = `/${path}/versions?view=deleted`;
const follow = (page, selector) => Promise.all([redrawn(page), page.click(selector)]).then(() => settled(page));

async function check(page) {
	assert.deepEqual(await layoutFaults(page), []);
}

await tests({
	async "the list, its dialogs and the page of a deleted tag are accessible in Chinese, on a phone"() {
		await open(
			async page => {
				await go(page, `/${name}:old`);
				assert.match(await words(page), /已删除/);
				await check(page);
				await go(page, DELETED);
				await check(page);
				await page.click(".runs button.danger");
				assert.match(await words(page, "dialog"), /最多释放/);
				await check(page);
			},
			{login, locale: "zh-CN", viewport: {width: 390, height: 800}},
		);
	},

	async "the search of the Deleted view finds deleted images by tag and digest"() {
		await open(
			async page => {
				const search = async text => {
					await page.fill(".find [name=q]", text);
					await Promise.all([redrawn(page), page.press(".find [name=q]", "Enter")]);
					await settled(page);
					assert.match(await words(page, ".tabs [aria-current]:has-text('Deleted')"), /Deleted/);
					return page.locator("tbody tr").count();
				};
				await go(page, DELETED);
				assert.equal(await search("ULT"), 1);
				assert.equal(await search(await page.innerText("tbody code")), 1);
				assert.match(await words(page, "tbody"), /multi/);
				assert.doesNotMatch(await words(page), /Purge all/);
				await check(page);
				assert.equal(await search("latest"), 0);
				assert.match(await words(page), /No deleted image matches “latest”/);
			},
			{login},
		);
	},

	async "a cleanup is undone in four clicks from the package's page"() {
		await open(
			async page => {
				await go(page, `/${name}`);
				await follow(page, "nav a:has-text('Versions')");
				await follow(page, ".tabs a:has-text('Deleted')");
				await check(page);
				await page.click("text=Undo…");
				await page.waitForSelector(`dialog >> text=Restore ${images} images`);
				await check(page);
				await follow(page, "dialog [type=submit]");
				assert.equal(await page.locator("tbody tr").count(), 2); // without the platform of multi
			},
			{login},
		);
	},

	async "the address of a deleted tag restores it, and a selection is purged with its parts"() {
		await open(
			async page => {
				await go(page, `/${name}:old`);
				assert.match(await words(page), /“old” was deleted .*can restore it/);
				await check(page);
				await page.click(".note button");
				await page.waitForURL(/\/\d+\?tag=old$/);

				await go(page, DELETED);
				await page.check("thead input");
				await page.click("text=Purge selected…");
				assert.match(await words(page, "dialog"), /multi with 1 .*frees up to 100\skB/s);
				await check(page);
				await page.fill("#confirm", "app");
				await follow(page, "dialog [type=submit]");
				assert.equal(await page.locator("tbody tr").count(), 0);
				await go(page, `/${path}/versions?q=multi`);
				assert.match(await words(page), /can no longer be restored/);
			},
			{login},
		);
	},
});
