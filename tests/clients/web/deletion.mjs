// Deleting and restoring multi-platform images. test_web_versions.py pushes a, b and c, which share one platform.
import assert from "node:assert/strict";
import {given, go, open, tests, words} from "./client.mjs";

const {login, path} = given;
const VERSIONS = `/${path}/versions`;
const read = (page, part) => page.evaluate(async url => (await fetch(url)).json(), `/api/v3/${path}/${part}`);
const live = async page => (await read(page, "versions?per_page=100")).map(one => one.name);
const follow = (page, selector) => Promise.all([page.waitForEvent("load"), page.click(selector)]);
const row = tag => `tbody tr:has(.chip:text-is('${tag}'))`;

/** Opens the deletion dialog for these tags, and returns its text. */
async function select(page, ...tags) {
	await go(page, VERSIONS);
	for (const tag of tags) await page.check(`${row(tag)} input`);
	await page.click(".selection button");
	return words(page, "dialog");
}

await tests({
	async "an image is deleted with its unshared parts, and restored with them"() {
		await open(
			async page => {
				await go(page, VERSIONS);
				const before = await live(page);
				assert.match(await select(page, "a"), /a with 3 platform images and signatures.*Will be kept \(1\).*shared with another image/s);
				await follow(page, "dialog [type=submit]");
				assert.equal((await live(page)).length, before.length - 4);
				// Each image has 100 kB of its own, and the keeper updates the usage.
				const isFreed = used => used.deleted_size >= 100000 && used.quota_used < 300000;
				for (let tries = 0; !isFreed(await read(page, "storage?include=quota")); tries++) {
					assert.ok(tries < 1500, "the quota was not freed");
					await page.waitForTimeout(200);
				}

				await go(page, `${VERSIONS}?view=deleted`);
				await follow(page, `${row("a")} >> text=Restore`);
				assert.deepEqual(await live(page), before);
			},
			{login},
		);
	},

	async "a restored image is deleted with its parts, and several images with those that they share"() {
		await open(
			async page => {
				const dialog = await select(page, "a");
				assert.match(dialog, /a with 3 platform images and signatures/);
				assert.doesNotMatch(dialog, /Warning/);
				await follow(page, "dialog [type=submit]");
				assert.doesNotMatch(await select(page, "b", "c"), /Will be kept/);
				await follow(page, "dialog [type=submit]");
				assert.equal((await live(page)).length, 1); // base-arm64
			},
			{login},
		);
	},
});
