// Truncated results, severity marks and version orders. test_web_findings.py pushes the images.
import assert from "node:assert/strict";
import {readFile} from "node:fs/promises";
import {given, go, layoutFaults, open, redrawn, settled, tests, words} from "./client.mjs";

const {login, org, mixed} = given;
const VERSIONS = `/orgs/${org}/packages/container/app/versions`;
const signedIn = run => open(run, {login});

async function follow(page, selector) {
	await Promise.all([redrawn(page), page.click(selector)]);
	await settled(page);
}

/** The name of the exported file, and its number of rows. */
async function exported(page) {
	const [file] = await Promise.all([page.waitForEvent("download"), page.click("button:has-text('Export CSV')")]);
	return [file.suggestedFilename(), (await readFile(await file.path(), "utf8")).split("\r\n").length - 2];
}

await tests({
	"truncated counts, lists and exports are marked": () =>
		signedIn(async page => {
			await go(page, "/security?view=vulnerabilities&severity=unknown");
			assert.match(await words(page, ".empty"), /Matches may be missing/);
			await go(page, "/security?view=vulnerabilities");
			assert.match(await words(page), /At least 1,003 vulnerabilities/);
			assert.deepEqual(await exported(page), ["vulnerabilities-incomplete.csv", 1003]);
			await go(page, "/security?view=vulnerabilities&severity=critical");
			assert.deepEqual(await exported(page), ["vulnerabilities.csv", 1]);
			assert.match(await words(page, "tbody"), /and 24 more components/);
			await go(page, "/security?q=CVE-2030-1");
			assert.deepEqual(await exported(page), ["affected-images-incomplete.csv", 20]);
			await go(page, "/");
			assert.match(await words(page), /1,003\+\s+1 critical, 2 medium, 1,000\+ low/);
		}),

	"lists that depend on scans report unscanned images": () =>
		open(async page => {
			await go(page, "/security?view=vulnerabilities");
			assert.match(await words(page), /At least 1 vulnerability[^]*Fully scanned: 3 of 4[^]*and 1\+ more/);
			assert.deepEqual(await exported(page), ["vulnerabilities-incomplete.csv", 1]);
			assert.deepEqual(await layoutFaults(page), []);
			await go(page, "/security?view=images&severity=critical");
			assert.deepEqual(await exported(page), ["images-incomplete.csv", 2]);
			await go(page, "/security?view=images");
			assert.deepEqual(await exported(page), ["images.csv", 4]);
		}, {login: mixed}),

	"violations are counted as versions, because they include artifacts": () =>
		signedIn(async page => {
			await go(page, "/security");
			assert.match(await words(page), /1 version with a violation[^]*4 images · 1 version refused/);
			await go(page, "/security?view=violations");
			assert.equal(await words(page, ".tools h2"), "1 version");
		}),

	"the mark beside a tag describes that tag, and leads to its report": () =>
		signedIn(async page => {
			await go(page, `/orgs/${org}/packages?sort=name`);
			assert.match(await words(page, "tbody tr"), /^app[^]*1\.10\.0\s+2 medium/);
			await follow(page, "tbody tr:has-text('large') .severities");
			assert.deepEqual(await exported(page), ["vulnerabilities.csv", 1002]);
		}),

	"versions are sorted, selected as a range and copied by tag": () =>
		signedIn(async page => {
			await go(page, `${VERSIONS}?sort=version`);
			assert.match(await words(page, "tbody"), /2\.0\.0-rc\.1[^]*1\.10\.0[^]*1\.9\.0\s+Refused\s+1 critical[^]*1\.2\.0/);
			assert.match(await page.getAttribute("td.act button", "aria-label"), /2\.0\.0-rc\.1/);
			await page.click("tbody input >> nth=3");
			await page.click("tbody input >> nth=1", {modifiers: ["Shift"]});
			assert.match(await words(page, ".selection"), /3 selected/);
		}),

	"verdicts offer the newer release and name the severities": () =>
		signedIn(async page => {
			await go(page, `${VERSIONS}?base=1.9.0&head=1.10.0`);
			assert.match(await words(page, ".verdict.good"), /fixes 1 .*\(1 critical\) and introduces 2 .*\(2 medium\)/);
			assert.match(await words(page, "#fixed"), /, and 5 more/);
			await follow(page, ".tabs a:text-is('Components')");
			assert.match(await words(page, "#components"), /Removed\s+copy-0/);
			await follow(page, ".compare .hint a");
			assert.match(await words(page, ".version-title"), /1 critical/);
			assert.equal(await words(page, ".note a.button"), "Use 1.10.0, which the policy allows");
			assert.deepEqual(await layoutFaults(page), []);
		}),

	"the list of tokens has all pages": () =>
		signedIn(async page => {
			await go(page, "/settings/tokens");
			assert.equal(await page.locator("tbody tr:has-text('extra-')").count(), 101);
		}),
});
