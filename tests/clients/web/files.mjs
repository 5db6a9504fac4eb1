// The file browser, and the pages of Helm charts and other artifacts. test_web_files.py pushes the packages.
import assert from "node:assert/strict";
import {readFile} from "node:fs/promises";
import {clippedPlaceholders, given, go, open, tests, words} from "./client.mjs";

const {login, packages, image, broken} = given;
const RULES = ["wcag2a", "wcag2aa", "wcag21aa", "wcag22aa"];
const host = new URL(given.url).host;
const plain = given.url.startsWith("http:") ? "--plain-http " : "";
const orasScheme = plain ? "plain-http" : "plain-http=false"; // oras assumes HTTP for localhost
const axe = await readFile(new URL("node_modules/axe-core/axe.min.js", import.meta.url), "utf8");

async function names(page) {
	return (await page.locator(".files td.wide").allTextContents()).join(", ");
}

function lineCount(element) {
	const range = document.createRange();
	range.selectNodeContents(element);
	return range.getClientRects().length;
}

async function enter(page, directory) {
	await page.evaluate(hash => void (location.hash = hash), `/${directory}`);
	await page.waitForSelector(`.files nav bdi:text-is("${directory}")`);
}

async function download(page, selector) {
	const [file] = await Promise.all([page.waitForEvent("download"), page.click(selector)]);
	return [file.suggestedFilename(), await readFile(await file.path(), "utf8")];
}

async function assertAccessible(page) {
	assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), page.url());
	await page.evaluate(axe);
	const {violations} = await page.evaluate(runOnly => window.axe.run({runOnly, resultTypes: ["violations"]}), RULES);
	assert.deepEqual(violations.map(one => [page.url(), one.id, one.nodes.map(node => node.html)]), []);
}

async function layersAreMerged(page) {
	await go(page, image);
	await page.click(".tabs a:text-is('Files')");
	await page.waitForSelector(".files table");
	assert.equal(await names(page), "bin, etc, many, opt, replaced, sbin → bin");
	await enter(page, "opt");
	assert.equal(await names(page), "new");
	await enter(page, "bin");
	assert.match(await words(page, ".files tbody tr"), /su\s+rwsr-xr-x\s+0:0\s+0\sB\s+Layer 1/);
	await page.click("button:has-text('tool')");
	await page.waitForSelector("dialog :text('No preview')");
	await page.keyboard.press("Escape");
	await page.waitForSelector("dialog", {state: "detached"});
	await enter(page, "etc");
	assert.equal(await names(page), "again, issue hard link to etc/motd, motd");
	await page.click("button:has-text('issue')");
	assert.equal(await words(page, "dialog pre"), given.markup);
	assert.deepEqual(await download(page, "dialog a[download]"), ["motd", given.markup]);
	await assertAccessible(page);
}

async function comparisonsListChangedFiles(page) {
	await go(page, `${packages}/image/versions?base=v0&head=v1&tab=files`);
	assert.match(await words(page, "#files"), /3 added, 4 removed, 2 changed[^]*Changed\s+\/etc\/again\s+3\sB[^]*Removed\s+\/etc\/removed/);
}

async function otherEncodingsAreExplained(page) {
	await go(page, `${given.encoded}?files=all#/文`);
	assert.equal(await names(page), "\\xB5\\xA5, \\xB6\\xA9, cafe\u0301");
	assert.match(await words(page, ".files"), /not valid UTF-8/);
	for (const [filter, notices] of [["xb6", 1], ["CAFÉ", 0]]) {
		await page.fill(".file-filters input", filter);
		await page.click(".files td button");
		await page.waitForSelector("dialog pre");
		assert.equal(await page.locator("dialog .note").count(), notices);
		await page.keyboard.press("Escape");
		await page.waitForSelector("dialog", {state: "detached"});
	}
	await go(page, `${packages}/encoded/versions?base=v0&head=v1&tab=files`);
	for (const filter of ["xb6", "CAFÉ"]) {
		await page.fill("#files input", filter);
		assert.equal(await page.locator("#files tbody tr").count(), 1);
	}
}

async function largeDirectoriesArePagedAndFiltered(page) {
	await go(page, `${image}?files=1#/many`);
	assert.equal(await words(page, ".files .pages span"), "1–200 of 3,000");
	await page.click(".files button:has-text('Next')");
	assert.equal(await words(page, ".files td.wide"), "file-0200");
	await page.click(".files nav a");
	await page.waitForSelector(".files td bdi:text-is('many')");
	await page.fill(".file-filters input", "FILE-2999");
	assert.equal(await names(page), "many/file-2999");
}

async function singleLayerShowsItsWhiteouts(page) {
	await go(page, `${image}?files=2#/etc`);
	assert.match(await names(page), /removedDeleted/);
	await enter(page, "opt");
	assert.equal(await names(page), "This layer replaces the whole directory, new");
}

async function unreadableLayersAreExplained(page) {
	await go(page, broken);
	assert.match(await words(page), /foreign layers: 2.1\sGB/);
	await go(page, `${broken}?files=all`);
	assert.match(await words(page), /Layer 1 .*foreign.*\s+Layer 2 .*damaged.*\s+Layer 3 .*not a tar/);
	assert.match(await names(page), /intact/);
	await page.click("button:has-text('cut')");
	await page.waitForSelector("dialog :text('damaged or truncated')");
}

async function readingShowsProgressAndCanBeCanceled(page) {
	await page.route("**/blobs/*/files", route => void route); // never answered
	await page.goto(`${image}?files=all`);
	await page.waitForSelector(".files progress");
	await page.click(".files button:text-is('Cancel')");
	await page.waitForSelector(":text('Reading was canceled')");
	await page.unrouteAll({behavior: "ignoreErrors"});
}

async function chartsShowHelmCommandsAndDocuments(page) {
	for (const address of [`${packages}/package/shop`, given.shop]) {
		await go(page, address);
		const text = await words(page);
		assert.ok(text.includes(`helm install ${plain}shop oci://${host}/${login}/shop --version 1.2.0+b5`), text);
		assert.match(text, /App version\s+4\.5\.6[^]*Sells things\.[^]*replicas: 3/);
		assert.doesNotMatch(text, /docker pull|subchart|artifact/);
	}
}

async function artifactsListTheirFiles(page) {
	for (const address of [`${packages}/package/data`, given.data]) {
		await go(page, address);
		const text = await words(page);
		assert.ok(text.includes(`oras pull --${orasScheme} ${host}/${login}/data:v1`), text);
		assert.match(text, /Artifact type\s+application\/vnd.example.dataset/);
		assert.doesNotMatch(text, /docker pull/);
	}
	assert.deepEqual(await download(page, "a:has-text('data.csv')"), ["data.csv", "1,2"]);
	await page.goto(`${packages}/package/data?version=all`, {waitUntil: "commit"});
	await page.waitForSelector(`text=oras pull --${orasScheme} ${host}/${login}/data@sha256:`);
	assert.doesNotMatch(await words(page), /docker pull/);
}

async function modelsShowTheirCardAndAllFiles(page) {
	for (const address of [`${packages}/package/raw`, given.tar]) {
		await go(page, address);
		await page.waitForSelector(".prose :text('Predicts words.')");
		const text = await words(page);
		assert.match(text, /modctl pull [^]*Model card\s+Tiny[^]*Second part/);
		assert.doesNotMatch(text, /license: mit|part-299/);
	}
	await page.click("text=Show all 301 files");
	assert.deepEqual(await download(page, "a:has-text('part-299.bin')"), ["part-299.bin", "{}"]);
	assert.equal((await download(page, "a:has-text('README.md')"))[0], "README.md.tar");
}

async function commandsDependOnTheType(page) {
	for (const [name, start] of [
		["llama", `ollama pull ${plain && "--insecure http://"}`],
		["cache", "--cache-from type=registry,ref="],
		["volume", `oras cp --from-${orasScheme} `],
	]) {
		await go(page, given[name]);
		await page.waitForSelector(`text=${start}${host}/${login}/${name}:v1`);
	}
}

async function unscannedArtifactsHaveNotPassed(page) {
	await go(page, given.volume);
	const marks = await words(page, ".version-title");
	assert.match(marks, /Not scanned/);
	assert.doesNotMatch(marks, /Passed/);
}

const refused = response => response.status() === 404 && response.url().includes("/broken/blobs/");
const SCENARIOS = [
	layersAreMerged,
	comparisonsListChangedFiles,
	otherEncodingsAreExplained,
	largeDirectoriesArePagedAndFiltered,
	singleLayerShowsItsWhiteouts,
	unreadableLayersAreExplained,
	readingShowsProgressAndCanBeCanceled,
	chartsShowHelmCommandsAndDocuments,
	artifactsListTheirFiles,
	modelsShowTheirCardAndAllFiles,
	commandsDependOnTheType,
	unscannedArtifactsHaveNotPassed,
];

await tests({
	async "files, charts and artifacts"() {
		await open(
			async (page, _, context) => {
				for (const scenario of SCENARIOS) {
					console.log(scenario.name);
					await scenario(page);
				}
				await page.setViewportSize({width: 360, height: 800});
				await go(page, `${image}?files=1#/opt`);
				assert.equal(await page.locator(".files td bdi:text-is('localtime')").evaluate(lineCount), 1);
				assert.deepEqual(await clippedPlaceholders(page), []);
				await context.addCookies([{name: "packhouse-language", value: "zh", url: given.url}]);
				await page.emulateMedia({colorScheme: "dark"});
				for (const address of [`${broken}?files=all#/etc`, given.shop, given.tar]) {
					await go(page, address);
					await assertAccessible(page);
				}
			},
			{login, refused, fresh: true},
		);
	},
});
