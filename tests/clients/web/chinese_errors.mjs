// Errors and problems on Chinese pages.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, tests, words} from "./client.mjs";

const {org, login, stranger} = given;
const chinese = {locale: "zh-CN", refused: answer => answer.status() < 500};

/** The text that a page would show for a failed request. */
const errorOf = (page, method, path, body) =>
	page.evaluate(
		async ([address, options]) => {
			const {api} = await import(new URL("core.js", document.querySelector("script[type=module]").src));
			return api(address, options).catch(error => error.message);
		},
		[path, {method, body}],
	);

await tests({
	async "errors are translated by code, with a table that is loaded on demand"() {
		await open(
			async (page, requests) => {
				await go(page, `/organizations/${org}/settings/policy?view=signers`);
				assert.match(await errorOf(page, "GET", "orgs/no-such-organization"), /不存在/);
				assert.ok(!requests.some(one => one.url().endsWith("/errors.js")));
				await page.click("button:has-text('添加签名者')");
				await page.fill("#name", "release");
				await page.fill("#public_key", "no key");
				await page.click("dialog [type=submit]");
				assert.match(await words(page, "#public_key-error"), /^请输入一个 PEM 格式的公钥/);
				assert.match(await page.getAttribute("#public_key-error a", "href"), /^\/docs\/api\/.+#/);
				assert.deepEqual(await layoutFaults(page), []);
				for (const [text, ...request] of [
					["最后一位所有者", "DELETE", `orgs/${org}/memberships/${login}`],
					[`${stranger} 不属于组织 ${org}`, "PUT",
						`orgs/${org}/packages/container/secret/access/users/${stranger}`, {role: "read"}],
					["“nobody-at-all”既不是用户", "PUT", `orgs/${org}/policy`, {mode: "audit", exempt: ["nobody-at-all"]}],
					["最多可以输入 \\d+ 个字符", "POST", `orgs/${org}/teams`, {name: "长".repeat(999)}],
					["团队或机器人", "POST", `orgs/${org}/package-roles`, {role: "read"}],
					["小写英文字母", "POST", `orgs/${org}/package-roles`, {role: "read", team: "a", pattern: "支付"}],
					["用户名", "GET", "packages?creator=支付"],
					["必须按版本号排序", "PUT", `orgs/${org}/retention`,
						{rules: [{name: "a", tags: ["*"], keep: {newest: 1, per: "major"}}]}],
					["排除项", "PUT", `orgs/${org}/retention`, {protect: ["!a"]}],
					["必填", "POST", `orgs/${org}/teams`, {}],
					["未知的限定词", "GET", `orgs/${org}/audit-log?phrase=color:red`],
				])
					assert.match(await errorOf(page, ...request), new RegExp(text));
				await page.route("**/later", route => route.fulfill({status: 409, json: {message: "New", message_code: "new"}}));
				assert.equal(await errorOf(page, "GET", "later"), "New");
			},
			{...chinese, login},
		);
	},

	async "errors of nested fields appear at their control, or with the number of their item"() {
		await open(
			async page => {
				await go(page, `/organizations/${org}/settings/policy`);
				const shown = await page.evaluate(async () => {
					const {el, showErrors} = await import(new URL("core.js", document.querySelector("script[type=module]").src));
					const form = el("form", null, el("input", {id: "url"}), el("input", {id: "exempt"}));
					return ["config.url", "exempt[0]", "rules[1].url", "jwks"].map(field =>
						showErrors(form, {errors: [{field, text: "无效"}]})[0] ?? form.querySelector("[aria-invalid]").id);
				});
				assert.deepEqual(shown, ["url", "exempt", "第 2 条规则：无效", "无效"]);
			},
			{...chinese, login},
		);
	},

	async "administration pages say in Chinese what is valid"() {
		await open(
			async page => {
				await go(page, "/admin/jobs");
				await page.waitForSelector("text=垃圾回收（gc）");
				assert.match(await errorOf(page, "POST", "admin/scanners", {name: "扫描器"}), /小写英文字母/);
				assert.match(await errorOf(page, "POST", "admin/directories", {sync_interval: "1s"}), /时长.*m（分钟）/);
				await go(page, "/admin/issuers");
				await page.click("text=新建身份提供商");
				await page.fill("#issuer", given.url);
				await page.fill("#rules", "[{，}]");
				await page.click("dialog [type=submit]");
				await page.waitForSelector("text=规则不是有效的 JSON（第 1 行第 3 列）");
			},
			{...chinese, login: given.admin},
		);
	},

	async "Health translates the details of problems, and draws quotas"() {
		await open(
			async page => {
				await go(page, "/admin");
				assert.match(await words(page, "[data-code=disks_shared] li"), /^所有副本都在同一块磁盘上/);
				assert.match(await page.getAttribute("[data-code=disks_shared] a", "href"), /problems\.md#disks_shared$/);
				const rows = await page.$$eval(".bars tbody tr", all =>
					all.map(row => [/\((.*)%\)/.exec(row.textContent)?.[1], row.querySelector("progress")?.position]));
				for (const [percent, bar] of rows.filter(([share]) => share))
					assert.ok(Math.abs(Math.min(100, percent.replaceAll(",", "")) - 100 * bar) <= 1);
				assert.ok(rows.some(([percent, bar]) => !percent && bar === undefined));
				assert.deepEqual(await layoutFaults(page), []);
			},
			{...chinese, login: given.admin},
		);
	},
});
