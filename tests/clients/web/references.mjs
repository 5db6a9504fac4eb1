// Pasted lines, pull commands, and the addresses of deleted and renamed things.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, settled, tests, words} from "./client.mjs";

const {login, commits, ids} = given;
const ALL = `/users/${login}/packages/container`,
	APP = `${ALL}/app`;
const run = steps => () => open(steps, {login, refused: response => response.status() === 404});

/** Opens an address that leads to another. */
async function follow(page, address, target) {
	await page.goto(address, {waitUntil: "commit"});
	await page.waitForURL(target);
	await settled(page);
}

await tests({
	"commands have the chosen client, and a release tag or the digest first": run(async page => {
		await go(page, `${ALL}/package/app`);
		for (const client of ["skopeo", "digest"]) await page.selectOption("[aria-label=Client]", client);
		assert.match(await words(page, ".pull code"), /^skopeo copy .*@sha256:/);
		await follow(page, `/search?q=commit+${commits.latest}`, /tag=latest$/);
		assert.match(await words(page), /skopeo copy .*@sha256:[^]*skopeo copy .*:latest /);
		await go(page, `${APP}/${ids["1.0.0"]}?platform=linux/arm64`);
		assert.match(await words(page, ".command"), /skopeo copy .*--override-arch arm64 \S+:1.0.0 /);
		await go(page, `${APP}/${ids.v9}`);
		assert.match(await words(page, ".command"), /^oras cp /);
		await go(page, "/help");
		await page.click("#multi-platform summary");
		assert.match(await words(page, "#multi-platform"), /skopeo copy .*--all /);
	}),

	"the Versions tab finds a pasted line, also under a former name": run(async page => {
		for (const q of [`docker run --rm example.org/${login}/app:1.0.0 sh`, `commit ${commits["1.0.0"]} (HEAD)`]) {
			await follow(page, `${APP}/versions?${new URLSearchParams({q})}`, /q=[\w.]+$/);
			assert.deepEqual(await page.locator("tbody .chip").allInnerTexts(), ["1.0.0"]);
		}
		await follow(page, `${ALL}/former/versions?view=deleted&q=${commits.old}`, /app\/versions\?view=deleted/);
		assert.match(await words(page, "tbody"), /old/);
		await follow(page, `${ALL}/former/settings`, /app\/settings$/);
	}),

	"a version is not copied onto itself": run(async page => {
		await go(page, `${APP}/${ids.latest}`);
		await page.click("text=Copy to…");
		await page.fill("#copy-package", `${login}/app`);
		await page.press("#copy-package", "Enter");
		await page.waitForSelector("dialog >> text=already there");
	}),

	"a CVE ID may have non-breaking hyphens": run(async page => {
		await go(page, "/security?q=CVE\u20112021\u201144228");
		assert.match(await words(page), /CVE-2021-44228/);
	}),

	"the pages of a deleted version and of a deleted package offer to restore them": run(async page => {
		await go(page, `${APP}/versions?view=deleted`);
		assert.match(await words(page), /Deleted\s+1\s[^]*1 image \(old\)/);
		await follow(page, `/search?q=${commits.old}`, new RegExp(`/app/${ids.old}\\b`));
		assert.match(await words(page), /was deleted .*can restore it/);
		assert.deepEqual(await layoutFaults(page), []);
		await page.click(".note button");
		await page.waitForSelector(".version-title >> text=old");
		await go(page, `${APP}/settings`);
		await page.click("#delete button");
		await page.fill("#confirm", "app");
		await page.click("dialog [type=submit]");
		await page.waitForSelector("h1 >> text=app was deleted");
		assert.deepEqual(await layoutFaults(page), []);
		for (const tab of ["versions", ids.old, "settings"]) {
			await go(page, `${APP}/${tab}`);
			assert.match(await words(page, "h1"), /app was deleted/);
		}
		await page.click("button:text-is('Restore')");
		await page.waitForSelector("#delete");
	}),
});
