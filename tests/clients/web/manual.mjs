// The manual at /docs, and the links that lead to it.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, settled, tests, words} from "./client.mjs";

const {admin, login, org} = given;

await tests({
	async "the manual can be read and searched while the API does not respond"() {
		await open(
			async page => {
				await page.route("**/api/v3/**", () => null);
				await page.goto("/docs", {waitUntil: "commit"});
				await page.click(".side >> text=Benchmarks");
				await page.waitForSelector("p:has-text('(tests/bench/README.md in the source code)')");
				for (const [query, target] of [
					["gateway.web_folder", /^gateway.web_folder/],
					["Immutable TAGS", /^Immutable tags/],
					["2FA", /^Two-factor sign-in/],
					["Let’s Encrypt", /Serve HTTPS with Let's Encrypt/],
					["许可证", /用标记描述镜像/],
				]) {
					await page.fill(".manual input", query);
					await page.press(".manual input", "Enter");
					await page.click(".result a >> nth=0");
					assert.match(await words(page, ".here"), target);
				}
				assert.deepEqual(await layoutFaults(page), []);
				for (const [query, wanted, unrelated] of [
					["SSO", /Requiring single sign-on/, /A former primary/],
					["https", /TLS and networking › TLS/, /http2_connections/],
				]) {
					await page.goto(`/docs/README.md?q=${query}`, {waitUntil: "commit"});
					await page.waitForSelector(".result");
					assert.match(await words(page, ".manual"), wanted);
					assert.doesNotMatch(await words(page, ".manual"), unrelated);
				}
			},
			{fresh: true},
		);
	},

	async "every page in a settings menu links to the manual"() {
		for (const [who, address, section] of [
			[login, "/settings/tokens", "tokens.md"],
			[login, `/organizations/${org}/settings/hooks`, "webhooks.md"],
			[admin, "/admin/directories", "ldap.md"],
		])
			await open(
				async page => {
					await go(page, address);
					assert.equal(await page.getAttribute(".masthead .to-manual", "href"), `/docs/${section}`);
					const unlinked = await page.evaluate(async () => {
						const {masthead} = await import(document.querySelector("link[rel=modulepreload]").href);
						const menu = [...document.querySelectorAll(".side a")].map(link => link.pathname);
						return [...menu, "/hooks"].filter(path => {
							history.replaceState(null, "", path);
							return !masthead("").querySelector(".to-manual");
						});
					});
					assert.deepEqual(unlinked, ["/hooks"]); // the page of an account with that name
				},
				{login: who},
			);
	},

	async "Help has the plain HTTP options of other clients, and leads to the Chinese quick start"() {
		await open(
			async page => {
				await go(page, "/help");
				await page.selectOption(".help select", "podman");
				assert.match(await words(page, "#pull"), /podman pull --tls-verify=false/);
				await page.click("#workflows a");
				assert.match(await words(page, ".here"), /工作流令牌/);
				await settled(page);
				const entries = await page.locator(".side nav > *").allTextContents();
				assert.deepEqual(entries.filter(text => !/\p{sc=Han}/u.test(text)), []);
				assert.deepEqual(await layoutFaults(page), []);
				await go(page, "/docs/README.md?q=保留策略");
				assert.match(await page.getAttribute(".result a", "href"), /retention\.md/);
			},
			{locale: "zh-CN", colorScheme: "dark", viewport: {width: 360, height: 800}},
		);
	},
});
