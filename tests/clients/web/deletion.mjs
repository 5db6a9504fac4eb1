// Deleting and restoring multi-platform images. test_web_versions.py pushes a, b and c, which share one platform.
import assert from "node:assert/strict";
import {given, go, open, redrawn, tests, words} from "./client.mjs";

const {login, path} = given;
const VERSIONS = `/${path}/versions`;
const read = (page, part) => page.evaluate(async url => (await fetch(url)).json(), `/api/v3/${path}/${part}`);
const live = async page => (await read(page, "versions?per_page=100")).map(one => one.name);
const follow = (page, selector) => Promise.all([redrawn(page), page.click(selector)]);
const row = tag => `tbody tr:has(.chip:text-is('${tag}'))`;

/** Changes the package with the page's session. */
async function write(page, method, part, body) {
	const send = async ([url, options]) => (await fetch(url, options)).ok;
	assert.ok(await page.evaluate(send, [`/api/v3/${path}/${part}`, {method, body: JSON.stringify(body)}]), part);
}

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

	async "the last tagged version is forced only after its protection is named and overridden"() {
		await open(
			async (page, requests) => {
				await go(page, VERSIONS);
				const digests = await live(page);
				for (const [protect, named] of [[[], "held by a cluster"], [["base-*"], "has a protected tag"]]) {
					await write(page, "PUT", "retention", {protect});
					await (protect.length > 0 ? write(page, "DELETE", "holds/prod") : write(page, "PUT", "holds/prod", {digests}));
					assert.match(await select(page, "base-arm64"), new RegExp(`no tagged version.*base-arm64 ${named}`, "s"));
					assert.ok(await page.isDisabled("dialog [type=submit]"));
				}
				assert.deepEqual(requests.filter(one => one.url().includes("force")), []);
				await page.check("#force");
				await follow(page, "dialog [type=submit]");
				assert.deepEqual(await live(page), []);
			},
			{login, refused: answer => answer.status() === 403},
		);
	},

	async "a deferred image says that it waits for a hold, and can be deleted anyway"() {
		await open(
			async page => {
				await go(page, `${VERSIONS}?view=deleted`);
				await follow(page, `${row("a")} >> text=Restore`);
				const {digest, version_id: id} = await read(page, "tags/a");
				await write(page, "DELETE", "tags/a");
				await write(page, "PUT", "holds/prod", {digests: [digest]});
				await write(page, "DELETE", `versions/${id}`);
				const deferred = async () => (await read(page, "versions?state=deleted")).find(one => one.id === id).deferred;
				assert.equal(await deferred(), true);

				await go(page, `${VERSIONS}?view=deleted`);
				const held = `tbody tr:has([value="${id}"])`;
				assert.match(await words(page, held), /Waiting for a hold to end\s+Restore\s+Delete now…$/);
				await page.click(`${held} >> text=Delete now`);
				assert.match(await words(page, "dialog"), /^Delete this held image now.*held by a cluster.*Delete anyway$/s);
				await follow(page, "dialog [type=submit]");
				assert.equal(await deferred(), false);
			},
			{login, refused: answer => answer.status() === 404},
		);
	},
});
