// Trust reports, the Security section, pull policies, signers and scanners. test_web_trust.py runs one stage at a time.
import assert from "node:assert/strict";
import {readFile} from "node:fs/promises";
import {clippedPlaceholders, given, go, layoutFaults, open, redrawn, reloadUntil, settled, submitDialog, tests, words} from "./client.mjs";

const {login, org, ids} = given;
const PACKAGE = `/orgs/${org}/packages/container`;
const OVERVIEW = `${PACKAGE}/package/app`;
const POLICY = `/organizations/${org}/settings/policy`;
const SECURITY = `/orgs/${org}/security`;
const versionPage = name => `${PACKAGE}/app/${ids[name]}`;
const reportPage = name => `${versionPage(name)}?tab=vulnerabilities`;
const COMPARISON = `${PACKAGE}/app/versions?base=old&head=1.0`;
const signedIn = (run, options = {}) => open(run, {login, ...options});

/** Calls the API as the owner. */
async function rest(path, method = "GET", body = undefined) {
	const headers = {Authorization: `Bearer ${given.token}`, "Content-Type": "application/json"};
	const response = await fetch(`${given.url}/api/v3/${path}`, {method, headers, body: JSON.stringify(body)});
	assert.ok(response.ok, `${response.status} ${path}`);
	return response.status === 204 ? null : response.json();
}

const storedPolicy = () => rest(`orgs/${org}/policy`);
const press = (page, text) => page.click(`button:text-is('${text}'):visible >> nth=0`);
const refusing = (...statuses) => ({refused: response => statuses.includes(response.status())});
const tagRow = (page, tag) => words(page, `tbody tr:has(.tag:text-is('${tag}'))`);

async function closeDialog(page) {
	await page.click("dialog [type=submit]");
	await page.waitForSelector("dialog", {state: "detached"});
}

async function savePolicy(page) {
	await page.click("main [type=submit]");
	await page.waitForSelector("dialog, main:not(:has([aria-busy]))");
	if (await page.isVisible("dialog")) await closeDialog(page);
	await settled(page);
}

const withoutScanner = {
	"pages show nothing about trust, and load no code for it": () =>
		signedIn(async (page, requests) => {
			for (const address of [OVERVIEW, `${PACKAGE}/app/versions`, versionPage("vulnerable")]) {
				await go(page, address);
				assert.doesNotMatch(await words(page), /Trust|scan|Vulnerab/i);
			}
			assert.deepEqual(requests.map(one => one.url()).filter(url => /\/trust/.test(url)), []);
			await go(page, `${SECURITY}?q=log4j-core`);
			assert.match(await words(page), /4 images have no complete scan[^]*No scanned image matches/);
		}),

	"a site admin adds and removes a scanner": () =>
		signedIn(async page => {
			await go(page, "/admin/scanners");
			await press(page, "Add scanner");
			await page.fill("#name", "trial");
			await page.click("dialog [type=submit]");
			assert.match(await words(page, "dialog .command"), /^\S{20,}$/m);
			await submitDialog(page);
			assert.match(await words(page, "tbody"), /trial\s+Never connected\s+No database/);
			await rest(`orgs/${org}/policy`, "PUT", {mode: "audit", vulnerabilities: {severity: "high"}});
			await press(page, "Remove");
			await submitDialog(page);
			assert.match(await words(page), new RegExp(`policies need a scanner: ${org}\\.[^]*No scanners`));
			await rest(`orgs/${org}/policy`, "DELETE");
		}),

	"an owner adds a signer, and a private key is not sent": () =>
		signedIn(async (page, requests) => {
			await go(page, `${POLICY}?view=signers`);
			await press(page, "Add signer");
			await page.fill("#name", "release");
			await page.fill("#public_key", given.privateKey);
			await page.click("dialog [type=submit]");
			assert.match(await words(page, "#public_key-error"), /private key/);
			assert.equal(requests.filter(one => one.method() === "PUT").length, 0);
			await page.fill("#public_key", "no key");
			await page.click("dialog [type=submit]");
			assert.match(await words(page, "#public_key-error"), /This value/);
			await page.fill("#public_key", given.publicKey);
			await submitDialog(page);
			assert.match(await words(page, "tbody"), /release\s+Public key/);
		}, refusing(422)),

	"a keyless signer keeps its source when it is edited": () =>
		signedIn(async page => {
			await go(page, `${POLICY}?view=signers`);
			await press(page, "Add signer");
			await page.fill("#name", "ci");
			await page.selectOption("#type", "keyless");
			await page.fill("#issuer", "https://issuer.example.org");
			await page.fill("#identity", "https://git.example.org/*");
			await page.fill("#trusted_root", JSON.stringify(given.root));
			await page.fill("[id='source.repositories']", "https://a.example/*, https://b.example/*");
			await page.fill("[id='source.owner_ids']", "acme");
			await page.click("dialog [type=submit]");
			assert.match(await words(page, "[id='source.owner_ids-error']"), /numeric IDs/);
			await page.fill("[id='source.owner_ids']", "4242");
			await submitDialog(page);
			await page.click("tbody tr:first-child >> text=Edit");
			await page.fill("#identity", "https://git.example.org/acme/*");
			await submitDialog(page);
			assert.match(await words(page, "tbody"), /acme\/\*[^]*IDs: 4242[^]*a.example\/\*, https:\/\/b.example/);
			await page.click("tbody tr:first-child >> text=Edit");
			await page.fill("#identity", "https://github.com/acme/app/*");
			for (const list of ["repositories", "owner_ids"]) await page.fill(`[id='source.${list}']`, "");
			await submitDialog(page);
			assert.match(await words(page, "tbody"), /repositories: https:\/\/github.com\/acme\/\*/);
			await page.click("tbody tr:first-child >> text=Delete");
			await submitDialog(page);
		}, refusing(422)),
};

const asOwner = {
	"the form creates a policy with every rule": () =>
		signedIn(async page => {
			await go(page, POLICY);
			assert.match(await words(page), /guard rail, not access control/);
			await page.selectOption("#mode", "enforce");
			await page.fill("#packages", "app, prod/*");
			await page.fill("#signers", "nobody");
			await page.selectOption("[id='vulnerabilities.severity']", "critical");
			await page.check("text=Only findings with a fix");
			await page.fill("[id='vulnerabilities.grace']", "7d");
			await page.fill("[id='vulnerabilities.max_database_age']", "3650d");
			await page.fill("[id='vulnerabilities.vex']", "release");
			await press(page, "Add workflow");
			await page.fill("#workflow-repository", `${org}/source`);
			await page.fill("#workflow-claims", "sha=1a2b*\nsha=ffff*");
			await closeDialog(page);
			await savePolicy(page);
			assert.match(await words(page, "#signers-error"), /signer/);
			await page.fill("#signers", "release");
			await page.fill("#provenance", "release");
			await page.fill("#packages", "prd/*");
			await page.click("main [type=submit]");
			await page.waitForSelector("dialog >> text=None of the checked images");
			assert.match(await words(page, "dialog .note.warning"), /prd\/\* matches 0 stored packages/);
			assert.equal(await page.locator("dialog .note.good").count(), 0);
			await press(page, "Cancel");
			await page.waitForSelector("main [aria-busy]", {state: "detached"});
			await page.fill("#packages", "app, prod/*");
			await page.click("main [type=submit]");
			await page.waitForSelector("dialog");
			assert.match(await words(page, "dialog"), /images will be refused[^]*1 running image violates/);
			assert.deepEqual(await layoutFaults(page), []);
			await press(page, "Cancel");
			await page.waitForSelector("main [aria-busy]", {state: "detached"});
			assert.equal((await storedPolicy()).mode, "off");
			await savePolicy(page);
			await page.waitForSelector("main >> text=app matches 1 stored package");
			const {mode, packages, signers, provenance, workflows, vulnerabilities} = await storedPolicy();
			assert.deepEqual(provenance, ["release"]);
			assert.deepEqual([mode, packages, signers], ["enforce", ["app", "prod/*"], ["release"]]);
			assert.deepEqual(workflows, [{repository: `${org}/source`, match: {sha: ["1a2b*", "ffff*"]}}]);
			assert.deepEqual(vulnerabilities, {severity: "critical", fixable: true, grace: "7d", max_database_age: "3650d", unscanned: "refuse", vex: ["release"]});

			await go(page, `${POLICY}?view=signers`);
			await press(page, "Delete");
			await page.waitForSelector("text=A policy uses this signer");
		}, refusing(409, 422)),

	"lists and reports never show an unscanned, failed or outdated result as clean": () =>
		signedIn(async page => {
			await reloadUntil(page, OVERVIEW, /Refused[^]*22 low\s+Signed/);
			for (const address of [OVERVIEW, `${PACKAGE}/app/versions`]) {
				await go(page, address);
				assert.match(await tagRow(page, "1.0"), /Refused[^]*1 critical, 1 high, 22 low\s+Signed/);
				assert.match(await tagRow(page, "built"), /Scan failed/);
				assert.match(await tagRow(page, "new"), /Not scanned/);
				assert.match(await tagRow(page, "old"), /Partly scanned[^]*Outdated data/);
				assert.doesNotMatch(await tagRow(page, "old"), /No findings/);
			}
			for (const [name, pattern] of Object.entries({failed: /The scan failed.*<img/, waiting: /not been scanned yet/, stale: /data is outdated/})) {
				await go(page, versionPage(name));
				assert.match(await words(page, "#trust"), pattern);
				assert.doesNotMatch(await words(page, "#trust"), /no known vulnerabilities/);
			}
			assert.match(await words(page, "#trust"), /last scan failed.*disk is full/);
			assert.match(await words(page, "#trust"), /1 system package, because[^]*1 unreadable file: <img[^]*Distribution: <img/);
			await go(page, COMPARISON);
			assert.match(await words(page, ".compared"), /^Vulnerabilities\s+24 new, incomplete\s+Components\s+25 changed/);
			assert.match(await words(page, ".verdict"), /1.0 introduces 24 known[^]*refuses pulls[^]*old was only partly scanned/);
			await go(page, `${PACKAGE}/app/versions?base=1.0&head=old`);
			assert.match(await words(page), /comparison is incomplete[^]*outdated[^]*No longer reported\s+24/);
			assert.doesNotMatch(await words(page), /fixed|introduces none/);
			await go(page, `${SECURITY}?q=CVE-2030-1`);
			assert.match(await words(page), /outdated vulnerability data[^]*No scanned image matches/);
			await go(page, `${POLICY}?view=violations`);
			assert.match(await words(page, "tbody"), /Refused[^]*CVE-2021-44228 \(critical\)/);
		}),

	"a report lists the origin, signers, findings and components": () =>
		signedIn(async page => {
			await go(page, versionPage("vulnerable"));
			assert.match(await words(page, ".version-title"), /1 critical, 1 high, 22 low\s+Signed\s+Refused/);
			assert.match(await words(page, "#verdict"), /refuses pulls[^]*Exempt this version from all rules/);
			assert.match(await words(page, "#trust"), /log4j-core\s+2.14.1 → 2.15.0[^]*Upgrade fixes 1/);
			assert.match(await words(page, "#trust"), new RegExp(`Pushed by release.yml of ${org}/source, commit 1a2b3c4\\s+Signed by\\s+release`));
			await go(page, `${versionPage("vulnerable")}?tab=attachments`);
			assert.match(await words(page, "#trust"), /Provenance\s+Verified[^]*Source: https:\/\/example.org\/source/);
			await go(page, reportPage("vulnerable"));
			const links = await page.locator("#trust tbody a").evaluateAll(all => all.slice(0, 3).map(one => one.getAttribute("href")));
			assert.deepEqual(links, ["https://example.org/CVE-2021-44228", ...["CVE-2021-44228", "CVE-2024-1000"].map(id => `/security?q=${id}&id=${id}`)]);
			const rowsAfter = async action => {
				await action;
				await settled(page);
				return page.locator("#trust tbody tr").count();
			};
			assert.equal(await rowsAfter(press(page, "Next page")), 4);
			assert.equal(await rowsAfter(press(page, "Previous page")), 20);
			assert.equal(await rowsAfter(press(page, "Components")), 20);
			assert.equal(await rowsAfter(press(page, "All findings")), 20);
			assert.equal(await rowsAfter(page.selectOption("[aria-label=Severity]", "high")), 2);
			assert.equal(await rowsAfter(page.check("text=Only with a fix")), 1);
			await press(page, "Components");
			assert.equal(await rowsAfter(page.fill("#trust [type=search]", "lib1")), 10);
			assert.equal(await rowsAfter(page.reload()), 10, "the URL does not keep the view and its filter");
			assert.equal(await rowsAfter(page.press("#trust [type=search]", "Escape")), 20);
			const [download] = await Promise.all([page.waitForEvent("download"), page.click("text=Download SBOM")]);
			assert.ok(JSON.parse(await readFile(await download.path(), "utf8")).components.some(one => one.name === "log4j-core"));
			await press(page, "Scan again");
			await page.waitForSelector("button:disabled:text-is('Scan queued')");
		}),

	"the inventory finds components and vulnerabilities, and follows cursors": () =>
		signedIn(async page => {
			await go(page, `${SECURITY}?q=openssl`);
			await page.fill("main [name=q]", "log4j-core");
			await page.fill("[name=below]", "2.17.0");
			await Promise.all([redrawn(page), press(page, "Search")]);
			await settled(page);
			assert.match(await words(page), /3 images have no complete scan[^]*app\s+1\.0[^]*log4j-core 2\.14\.1/);
			await go(page, `/orgs/${org}/inventory?q=log4j`);
			assert.match(await words(page), new RegExp(`No scanned image matches[^]*Searched ${org}[^]*Similar names:\\s+log4j-core`));
			await go(page, "/settings/inventory?q=CVE-2021-44228");
			assert.match(await words(page), /1 image, 0 running/);
			await page.goto("/search?q=cve-2021-44228");
			await page.waitForURL(/\/security\?q=cve-2021-44228$/);
			await go(page, "/admin/inventory?q=cve-2021-44228&below=1");
			assert.match(await words(page, "tbody"), /Critical\s+Fixed in 2\.15\.0/);
			await page.click("tbody a");
			await page.waitForSelector("#trust .upgrade");

			let empty = 0; // a large registry returns pages without matches
			await page.route(/api\/v3\/.*inventory/, route =>
				++empty <= 25
					? route.fulfill({json: {matches: [], unscanned: 0, cursor: "more"}})
					: route.continue({url: route.request().url().replace("&cursor=more", "")}),
			);
			await go(page, `${SECURITY}?q=busybox`);
			assert.doesNotMatch(await words(page), /No scanned image matches/);
			await press(page, "Search for more");
			assert.match(await words(page, "tbody:has(tr)"), /busybox[^]*production/);
		}),

	"two clicks lead from a vulnerability to those who pulled the affected images": () =>
		signedIn(async page => {
			const check = async () => {
				await page.waitForSelector("#pull-records tbody");
				const text = await words(page, "#pull-records");
				for (const part of [/Workflow of /, /Token …\w{8}/, /Anonymous/, /127\.0\.0\.1/, /incomplete[^]*was restored/])
					assert.match(text, part);
			};
			await reloadUntil(page, SECURITY, /CVE-2021-44228/);
			await page.click("tbody a:text-is('CVE-2021-44228')");
			await press(page, "Who pulled these images?");
			await check();
			const [download] = await Promise.all([page.waitForEvent("download"), page.click("#pull-records button")]);
			assert.equal(download.suggestedFilename(), "pull-records-incomplete.csv");
			assert.match(await readFile(await download.path(), "utf8"), /"last_address"[^]*"127\.0\.0\.1".*was restored/);
			await go(page, versionPage("vulnerable"));
			await page.click("a:text-is('Pulled by')");
			await check();
			await go(page, `${SECURITY}?view=pulls`);
			await press(page, "Show pulls");
			await check();
			await page.check("[name=totals]");
			await press(page, "Show pulls");
			await page.waitForSelector("#pull-records h2:has-text('Totals of')");
			assert.match(await words(page, "#pull-records tbody"), /Anonymous/);
			await page.fill("[name=to]", "2020-01-01T00:00");
			await press(page, "Show pulls");
			await page.waitForSelector("#pull-records h2:has-text('there may have been pulls')");
			await go(page, `${SECURITY}?view=pulls`);
			await page.fill("[name=image]", `${org}/app`);
			await press(page, "Show pulls");
			await check();
			await page.fill("[name=token]", " 12345678");
			await press(page, "Show pulls");
			await page.waitForSelector("#pull-records >> text=hidden from you never match");
		}),

	"the overview leads to the affected images, and exports are safe for a spreadsheet": () =>
		signedIn(async page => {
			await reloadUntil(page, "/security", /CVE-2021-44228/);
			await page.click("tbody a:text-is('CVE-2021-44228')");
			await page.waitForSelector("h2:text-is('1 image, 0 running')");
			await go(page, "/security?view=vulnerabilities");
			await page.route(/security\/vulnerabilities/, async route => {
				const json = await (await route.fetch()).json();
				Object.assign(json.vulnerabilities[0], {component: '=SUM("a")', fixed_in: " +1", summary: "a;@b\n-c"});
				await route.fulfill({json});
			});
			const [download] = await Promise.all([page.waitForEvent("download"), page.click("button:has-text('Export CSV')")]);
			const text = await readFile(await download.path(), "utf8");
			assert.match(text, /^\ufeff"id","severity",.*\r\n"CVE-2021-44228","critical","\w+","'=SUM\(""a""\)","' \+1",.*"a;'@b\n'-c"/);
		}),

	async "the pages are accessible and keep image contents as text"() {
		const addresses = [OVERVIEW, "/security", `${SECURITY}?view=images`, versionPage("vulnerable"), reportPage("vulnerable"), COMPARISON, `${SECURITY}?q=CVE-2024-1000`, POLICY, `${POLICY}?view=violations`, "/admin/scanners"];
		for (const options of [{}, {viewport: {width: 360, height: 800}, colorScheme: "dark", locale: "zh-CN"}])
			await signedIn(async page => {
				for (const address of addresses) {
					await go(page, address);
					if (options.locale && address === reportPage("vulnerable"))
						assert.match(await words(page, "#verdict"), /log4j-core 2.14.1 存在漏洞 CVE-2021-44228（严重），已在 2.15.0 中修复/);
					assert.equal(await page.locator("main img, main [href^='javascript']").count(), 0);
					assert.deepEqual([...(await layoutFaults(page)), ...(await clippedPlaceholders(page))], []);
				}
			}, options);
	},

	"an exception from a report survives a policy form that was already open": () =>
		signedIn(async page => {
			await go(page, POLICY);
			const report = await page.context().newPage();
			await go(report, reportPage("vulnerable"));
			await report.click("tbody >> text=Add an exception >> nth=0");
			await report.fill("#exception-reason", "JNDI is removed");
			await report.fill("#exception-until", "2099-01-01T00:00");
			await closeDialog(report);
			await report.waitForSelector("#trust tbody >> text=Excepted");
			await report.waitForSelector("#verdict .danger", {state: "detached"}); // the page polls
			await report.close();

			await page.uncheck("text=Allow versions that a cluster");
			await savePolicy(page);
			const {exceptions, spare_running} = await storedPolicy();
			assert.deepEqual([spare_running, exceptions.length], [false, 1]);
			assert.deepEqual([exceptions[0].vulnerability, exceptions[0].packages], ["CVE-2021-44228", ["app"]]);

			await page.click("tr:has-text('CVE-2021-44228') >> text=Edit");
			await page.fill("#exception-reason", "Reviewed");
			await closeDialog(page);
			await savePolicy(page);
			assert.deepEqual((await storedPolicy()).exceptions, [{...exceptions[0], reason: "Reviewed"}]);

			await rest(`orgs/${org}/policy`, "PUT", {...(await storedPolicy()), packages: ["app"]});
			await page.fill("#packages", "other");
			await savePolicy(page);
			assert.match(await words(page), /another user has changed/);
			assert.deepEqual((await storedPolicy()).packages, ["app"]);
		}),

	"the policies of a package and a user are created and deleted": () =>
		signedIn(async page => {
			for (const [address, path] of [[`${PACKAGE}/app/policy`, `${PACKAGE.slice(1)}/app/policy`], ["/settings/policy", "user/policy"]]) {
				await go(page, address);
				await page.selectOption("[id='vulnerabilities.severity']", "high");
				await savePolicy(page);
				assert.equal((await rest(path)).mode, "audit");
				await press(page, "Delete policy");
				await closeDialog(page);
				assert.equal((await rest(path)).mode, "off");
			}
			await go(page, `/organizations/${org}/settings/audit-log`);
			assert.match(await words(page), new RegExp(`deleted the pull policy of ${org}/app[^]*changed the pull policy of ${org}\\s[^]*saved the signer release`));
		}),

	"a webhook subscribes to vulnerabilities": () =>
		signedIn(async page => {
			await go(page, `/organizations/${org}/settings/hooks`);
			await press(page, "Add webhook");
			await page.fill("#url", `${given.url}/hook`);
			await page.check("text=New high or critical vulnerabilities");
			await page.uncheck("dialog >> text=Active");
			const [request] = await Promise.all([page.waitForRequest(one => one.method() === "POST"), page.click("dialog [type=submit]")]);
			assert.deepEqual(request.postDataJSON().events, ["package", "vulnerability"]);
		}, refusing(422)),
};

const asMember = {
	"a member reads reports and the policy, but cannot change them": () =>
		signedIn(async page => {
			await go(page, reportPage("stale"));
			assert.match(await words(page, "#trust"), /Download SBOM/);
			assert.doesNotMatch(await words(page), /Scan again|Add an exception|Exempt/);
			await go(page, POLICY);
			assert.match(await words(page), /CVE-2021-44228/);
			assert.doesNotMatch(await words(page), /null|undefined/);
			assert.equal(await page.locator("main :is(button, input, select):enabled").count(), 0);
			await go(page, `${SECURITY}?view=violations`);
			assert.match(await words(page, "tbody"), /Refused/);
		}),
};

const asPackageAdmin = {
	"an admin who is not an owner reads pull records, without the details of outsiders": () =>
		signedIn(async page => {
			for (const [address, control] of [
				[versionPage("vulnerable"), "a:text-is('Pulled by')"],
				[`${SECURITY}?q=CVE-2021-44228`, "button:text-is('Who pulled these images?')"],
			]) {
				await go(page, address);
				await page.click(control);
				await page.waitForSelector("#pull-records tbody");
				assert.match(await words(page, "#pull-records tr:has-text('Workflow of')"), /127\.0\.0\.1/);
				assert.doesNotMatch(await words(page, "#pull-records tr:has-text('Ask a site')"), /127\.0|Token|null/);
			}
		}, refusing(403)),
};

const afterRename = {
	"an owner sees violations under a former name": () =>
		signedIn(async page => {
			await go(page, `${POLICY}?view=violations`);
			assert.match(await words(page), new RegExp(`${org}/app is a former name of ${org}/moved`));
			assert.match(await words(page, "tbody"), /Refused[^]*not signed by release/);
			assert.deepEqual(await layoutFaults(page), []);
			await go(page, POLICY);
			await page.fill("#hold_accounts", login);
			await savePolicy(page);
			assert.deepEqual((await storedPolicy()).hold_accounts, [login]);
		}),
};

await tests({"without a scanner": withoutScanner, "as an owner": asOwner, "as a member": asMember,
	"as a package admin": asPackageAdmin, "after a rename": afterRename}[given.stage]);
