// The sign-in policy's page, invitations, and the sign-in page while passwords are off.
import assert from "node:assert/strict";
import {given, go, open, PASSWORD, settled, submitDialog, tests, words} from "./client.mjs";

const {admin, org, provider} = given;
const providerButton = `text=Sign in with ${new URL(provider).host}`;
const options = {others: [provider], refused: answer => [403, 404, 422].includes(answer.status())};

/** Edits the policy on its page and saves it. */
async function savePolicy(page, edit) {
	await go(page, "/admin/sign-in");
	await edit();
	const [answer] = await Promise.all([
		page.waitForResponse(one => one.request().method() === "PATCH"),
		page.click("main [type=submit]"),
	]);
	assert.equal(answer.status(), 200);
}

/** Creates an invitation and returns the path of its link. */
async function invite(page) {
	await go(page, `/orgs/${org}/people?role=invited`);
	await page.click("button >> text=Invite");
	await page.fill("#teams", "支付 一组、crew");
	await page.click("dialog [type=submit]");
	await page.waitForSelector("dialog >> text=/join#");
	const [link] = /\/join#\w+/.exec(await words(page, "dialog"));
	await submitDialog(page);
	assert.match(await words(page), /crew, 支付 一组/);
	return link;
}

await tests({
	async "people join with a password, and through a provider once passwords are off"() {
		await open(
			async page => {
				await savePolicy(page, () => page.check("#owner_invitations"));
				const [first, second] = [await invite(page), await invite(page)];
				await open(async guest => {
					await go(guest, first);
					assert.match(await words(guest), /crew, 支付 一组/);
					await guest.fill("#login", admin);
					await guest.fill("#password", PASSWORD);
					await guest.fill("#again", PASSWORD);
					await guest.press("#again", "Enter");
					await guest.waitForSelector("#login[aria-invalid]");
					await guest.fill("#login", "invited-by-link");
					await guest.press("#login", "Enter");
					await guest.waitForURL(`${given.url}/${org}`);
					await go(guest, first);
					assert.match(await words(guest), /not valid/);
				}, options);
				await savePolicy(page, async () => {
					await page.uncheck("#password_sign_in");
					await page.fill("#emergency_accounts", admin);
				});
				await open(async guest => {
					await go(guest, "/login");
					assert.equal(await guest.locator("#password").count(), 0);
					await guest.click("text=emergency account");
					await guest.waitForSelector("#password");
					await go(guest, second);
					assert.equal(await guest.locator("#password").count(), 0);
					await guest.click(providerButton);
					await guest.click("text=Create account and join");
					await guest.waitForURL(`${given.url}/${org}`);
					await settled(guest);
					assert.match(await words(guest, "header"), /invited-by-provider/);
				}, options);
			},
			{login: admin},
		);
	},
});
