// The audit log names deleted accounts and finds what it displays. Pull records name a codespace.
import assert from "node:assert/strict";
import {given, go, open, tests, words} from "./client.mjs";

const {login, org, member, hook, receiver} = given;

/** The sentences that a search finds. */
async function search(page, phrase) {
	await go(page, `/organizations/${org}/settings/audit-log?${new URLSearchParams({phrase})}`);
	return page.locator("tbody summary").allTextContents();
}

await tests({
	"events keep their names, and a codespace is no workflow": () =>
		open(async page => {
			const log = await search(page, "");
			for (const sentence of [
				`${login} created a token for ${org}+r6`,
				`${login} deleted the robot ${org}+r6`,
				`${login} removed ${member} from ${org}`,
				`${login} edited the webhook ${hook} with the URL https://${receiver}`,
				`${login} created a token for a codespace of ${login} in ${org}/shop`,
				`System deleted v0 from ${org}/app under the retention rule old`,
			])
				assert.ok(log.includes(sentence), `${sentence} in ${log}`);
			await page.locator("tbody details").evaluateAll(all => all.forEach(one => (one.open = true)));
			await page.waitForSelector("tbody details > :only-child", {state: "detached"});
			assert.match(await page.textContent("tbody"), new RegExp(`365 days[^]*http://${receiver} → https://${receiver}`));
			assert.deepEqual(await search(page, `actor:${org}+r6 pushed`), [`${org}+r6 pushed v1 to ${org}/app`]);
			await go(page, `/orgs/${org}/security?view=pulls&image=${org}`);
			await page.waitForSelector("#pull-records tbody");
			assert.match(await words(page, "#pull-records tbody"), new RegExp(`^Codespace of ${org}/shop\\s+${login}\\s`));
		}, {login}),

	"each displayed sentence finds its event": async () => {
		for (const locale of ["en-US", "zh-CN"])
			await open(async page => {
				for (const sentence of await search(page, "")) {
					const query = new URLSearchParams({phrase: `"${sentence}"`});
					const found = await page.evaluate(async url => (await fetch(url)).json(),
						`/api/v3/orgs/${org}/audit-log?${query}`);
					assert.ok(found.length > 0, sentence);
				}
			}, {login, locale});
	},
});
