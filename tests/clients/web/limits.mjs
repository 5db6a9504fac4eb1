// Restrictions, expiries, limits and the delivery log are complete and readable, and interrupted creations can be repeated.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, settled, tests, widthFaults, words} from "./client.mjs";

const {login, org, former, hook} = given;
const SETTINGS = `/organizations/${org}/settings`;
const SUBMIT = "dialog [type=submit]";

async function assertReadable(page) {
	for (const width of [390, 1280]) {
		await page.setViewportSize({width, height: 860});
		assert.deepEqual(await (width === 390 ? layoutFaults : widthFaults)(page), []);
	}
}

const scenario = run => () => open(run, {login, refused: response => [404, 422].includes(response.status())});

await tests({
	"a token's restriction and expiry are shown in full, and a revoked token is not": scenario(async page => {
		await go(page, "/settings/tokens/new?scopes=read:packages,delete:packages,read:audit_log");
		await page.fill("#note", "restricted");
		await page.check("[name=where][value=only]");
		await page.fill("[name=places]", `${org}/payments/settlement-service, ${org}/full`);
		await page.click(".new [type=submit]");
		await page.waitForSelector("tr:has-text('settlement-service')");
		await assertReadable(page);
		await page.click("tr:has-text('settlement-service') button");
		await page.click(SUBMIT);
		await page.waitForSelector(".made", {state: "detached"});
		assert.match(await words(page, "tbody .badge"), /Expired/);
	}),

	"the list of robots cuts off no warning, and the check would notice": scenario(async page => {
		await go(page, `${SETTINGS}/robots`);
		assert.match(await words(page, "tbody"), /matches only[^]*The last one expires/);
		await assertReadable(page);
		await page.locator("tbody .about").first().evaluate(one => Object.assign(one.style, {height: "1em", overflow: "hidden"}));
		assert.equal((await widthFaults(page)).length, 1);
	}),

	"an interrupted robot can be created again, and can push the packages that it may create": scenario(async page => {
		await go(page, `${SETTINGS}/robots`);
		await page.click("text=New robot");
		await page.fill("#name", "maker");
		await page.check("[name=makes]");
		await page.route(/\/(package-roles|robots\/maker)$/, route => route.abort());
		await page.click(SUBMIT);
		await page.waitForSelector("dialog .wrong:not(:empty)");
		await page.unrouteAll();
		await page.click(SUBMIT);
		const headers = {Authorization: `Bearer ${await page.inputValue(".secret")}`};
		assert.equal((await fetch(`${given.url}/v2/${org}/made/blobs/uploads/`, {method: "POST", headers})).status, 202);
		await page.click(".made .copy");
	}),

	"the storage pages show the limit on versions": scenario(async page => {
		await go(page, `/orgs/${org}/packages/container/full/storage`);
		assert.match(await words(page), /2 versions of 2 versions[^]*Pushes are rejected/);
		do await go(page, `${SETTINGS}/storage`);
		while (!/roomy/.test(await words(page))); // until the usage is counted
		assert.match(await words(page), /Each package can have 2 versions\.\s+These packages have reached the version limit: full\s+Pushes/);
		await assertReadable(page);
	}),

	"removing an owner mentions the robot tokens that keep working": scenario(async page => {
		await go(page, `/orgs/${org}/people`);
		await page.click(`tr:has-text('${former}') button:text-is('Remove')`);
		assert.match(await words(page, "dialog .note"), /created a robot token, which keeps working/);
		await assertReadable(page);
	}),

	"a rule that needs a missing scanner is refused before the preview": scenario(async page => {
		await go(page, `${SETTINGS}/policy`);
		await page.selectOption("#mode", "enforce");
		await page.selectOption("[id='vulnerabilities.severity']", "critical");
		await page.click("main [type=submit]");
		assert.match(await words(page, "main .wrong:not(:empty)"), /scanner/);
		assert.equal(await page.locator("dialog").count(), 0);
	}),

	"the delivery log pages, filters, and shows retries and redeliveries": scenario(async page => {
		await go(page, `${SETTINGS}/hooks?hook=${hook}`);
		await Promise.all([page.waitForURL(/event=quota/), page.selectOption("[aria-label=Event]", "quota")]);
		await settled(page);
		assert.match(await words(page, "tbody tr"), /Attempt 2\s+HTTP 500\s+Next retry in/);
		await page.click("tbody button");
		await page.click(SUBMIT);
		await page.waitForSelector("tr:has-text('Redelivery'):has-text('Connection failed')"); // the address is private
		await assertReadable(page);
		await Promise.all([page.waitForURL(/after=/), page.click("a[rel=next]")]);
		await settled(page);
		assert.equal(await page.locator("tbody tr").count(), 2);
		await Promise.all([page.waitForURL(/status=success/), page.selectOption("[aria-label=Result]", "success")]);
		await page.waitForSelector("text=No deliveries match");
	}),
});
