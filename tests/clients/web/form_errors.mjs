// What particular forms accept and refuse, and how failures outside forms appear. forms.mjs checks all forms alike.
import assert from "node:assert/strict";
import {createHash} from "node:crypto";
import {given, go, open, tests, words} from "./client.mjs";

const SETTINGS = "/organizations/acme/settings";
const signedIn = run => open(run, {login: given.login, refused: answer => answer.status() === 422});

/** Submits a form with this value, and checks the message at the field. */
async function refuses(page, selector, value, message) {
	await page.fill(selector, value);
	await page.locator(selector).evaluate(control => control.form.requestSubmit());
	const id = await page.getAttribute(`${selector}[aria-invalid]`, "aria-errormessage");
	assert.match(await words(page, `[id='${id}']`), message);
}

await tests({
	"the token form ignores the focus, and explains wrong dates and restrictions": () =>
		signedIn(async page => {
			await go(page, "/settings/tokens/new");
			await refuses(page, "#note", "   ", /required/);
			await page.fill("#note", " laptop ");
			for (const name of ["date", "places"]) await page.focus(`[name=${name}]`);
			assert.equal(await page.locator("[value='90']:checked, [value=all]:checked").count(), 2);
			await refuses(page, "[name=date]", "2001-01-01", /date in the future/);
			await refuses(page, "[name=date]", "9999-12-31", /earlier date/);
			await page.check("[value='90']");
			for (const place of ["/web", "acmee"]) await refuses(page, "[name=places]", place, /^Enter existing owners/);
			await page.fill("[name=places]", `acme/* ${given.login.toUpperCase()}/Web`);
			const [response] = await Promise.all([page.waitForResponse(/tokens$/), page.press("#note", "Enter")]);
			const {note, limits} = await response.json();
			assert.equal(note, "laptop");
			assert.deepEqual(limits.map(one => `${one.namespace} ${one.package}`).sort(), ["acme null", `${given.login} web`]);
			await page.click(".made .copy");
		}),

	"a padded key has the hash of its file, and a bad name is explained": () =>
		signedIn(async page => {
			await go(page, `${SETTINGS}/policy?view=signers`);
			await page.click("text=Add signer");
			await page.fill("#public_key", `\n ${given.key}\n\n`);
			await refuses(page, "#name", "..", /lowercase letters/);
			await page.fill("#name", "padded ");
			await page.click("dialog [type=submit]");
			const hash = createHash("sha256").update(given.key).digest("hex").slice(0, 12);
			assert.match(await words(page, "tr:has-text('padded')"), new RegExp(hash));
		}),

	"an exception needs one vulnerability ID": () =>
		signedIn(async page => {
			await go(page, `${SETTINGS}/policy`);
			await page.click("button:has-text('exception')");
			await page.fill("#exception-reason", "unused");
			for (const wrong of ["log4j-core", "CVE-2021-44228, CVE-2021-45046", "CVE-2021"])
				await refuses(page, "#exception-subject", wrong, /one vulnerability ID/);
			await page.fill("#exception-subject", "CVE\u20112021\u201144228");
			await page.click("dialog [type=submit]");
			await page.waitForSelector("main >> text=CVE-2021-44228");
			await page.click("main [type=submit]");
			await page.waitForSelector(".live >> text=Saved");
		}),

	"the access filter takes a team's name": () =>
		signedIn(async page => {
			await go(page, `${SETTINGS}/access`);
			await refuses(page, "[name=team]", "Front End", /Front End was not found/);
			await page.fill("[name=team]", "Back End");
			await page.press("[name=team]", "Enter");
			await page.waitForURL(/team=back-end/);
		}),

	"a module that cannot be loaded is reported without the exception's text": () =>
		signedIn(async page => {
			await go(page, "/orgs/acme/packages/container/app/storage");
			await page.route("**/holds.js", route => route.abort());
			page.removeAllListeners("console"); // the exception is logged there
			await page.click("button:has-text('Held images')");
			await page.waitForSelector(".live >> text=could not complete this action");
		}),

	"a failure that no code handles is shown, and a canceled step leaves the form usable": () =>
		signedIn(async page => {
			await go(page, "/help");
			await page.route("**/proxy", route => route.fulfill({status: 422, body: "<html>"}));
			await page.evaluate(async () => {
				const {api, el, showDialog} = await import(new URL("core.js", document.querySelector("script[type=module]").src));
				const second = () => showDialog("Second", null, "Fail", () => api("proxy"));
				const first = () => showDialog("First", el("input", {id: "kept"}), "Next", second);
				document.querySelector("main").prepend(
					el("button", {id: "fails", click: () => api("proxy")}), el("button", {id: "steps", click: first}));
			});
			await page.click("#fails");
			await page.waitForSelector(".live >> text=returned HTTP 422");
			await page.click("#steps");
			await page.fill("#kept", "typed");
			for (let round = 0; round < 2; round++) {
				await page.click("dialog >> text=Next");
				await page.click("dialog:has-text('Second') >> text=Cancel");
				await page.waitForSelector("dialog:has-text('Second')", {state: "detached"});
			}
			assert.equal(await page.inputValue("#kept"), "typed");
		}),
});
