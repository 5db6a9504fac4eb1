// The approval of a device login by a member of an organization that requires single sign-on.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, PASSWORD, tests, words} from "./client.mjs";

const {address, code, employee, login, org, provider, locale} = given;

async function enter(page, text) {
	await page.fill("#user_code", text);
	await page.press("#user_code", "Enter");
}

async function approve(page) {
	await page.context().addCookies([{name: "login_hint", value: employee, url: provider}]);
	await go(page, address);
	if (login === null) {
		await page.click(`main a:has-text('${new URL(provider).host}')`);
	} else {
		await page.fill("#login", login);
		await page.fill("#password", PASSWORD);
		await page.press("#password", "Enter");
	}
	await enter(page, "AAAA-AAAA");
	await page.waitForSelector(`.wrong >> text=${locale === "en" ? "The code is incorrect" : "验证码不正确"}`);
	assert.deepEqual(await layoutFaults(page), []);
	await enter(page, code);
	if (login !== null) await page.click(`main a:has-text('${org}')`);
	await page.waitForSelector(`dd >> text=${org}`);
	assert.match(await words(page), /(127\.0\.0\.1|::1)[^]*write:packages/);
	assert.deepEqual(await layoutFaults(page), []);
	await page.click("main button.main");
	await page.waitForSelector("main a[href='/settings/tokens']");
}

await tests({
	"the user signs in and approves the code": () =>
		open(approve, {locale, others: [provider], refused: answer => answer.status() === 404}),
});
