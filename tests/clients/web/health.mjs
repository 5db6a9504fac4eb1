// The health page and the home page of a registry in which one of two disks is unreachable.
import assert from "node:assert/strict";
import {given, go, open, redrawn, settled, tests, words} from "./client.mjs";

const STORAGE = "**/manage/v1/storage?*";
const STATUS = "**/manage/v1/status";

await tests({
	async "health is refreshed while the tab is visible and the session is elevated"() {
		await open(
			async (page, requests) => {
				await go(page, "/");
				assert.match(await words(page, ".attention"), /storage daemon is unreachable/);
				assert.doesNotMatch(await words(page), /Nothing needs attention/);
				// The test fires the page's long timer itself.
				await page.addInitScript(() => {
					const {setTimeout} = window;
					window.setTimeout = (work, wait) => (wait > 5000 ? void (window.fire = work) : setTimeout(work, wait));
				});
				const fire = () => page.evaluate(() => window.fire());
				await page.route(STORAGE, async route => {
					const response = await route.fetch(),
						storage = await response.json();
					storage.nodes.forEach(node => Object.assign(node, {bytes: 1e12, used_bytes: 7e9}));
					await route.fulfill({response, json: {...storage, copies_short: {0: 0, 1: 16384}, fullest: 0}});
				});
				await go(page, "/admin");
				assert.match(await words(page), /needs attention[^]*daemon_unreachable\s+storage-2 is unreachable/);
				assert.match(await words(page, ".tiles"), /PostgreSQL \d[^]*Storage daemons\s+[01] of 2 online[^]*Last backup\s+None/);
				assert.doesNotMatch(await words(page), /Last seen just now|not reporting/);
				assert.match(await words(page, "#storage"), /All layers have 1 of 2 replicas/);
				assert.match(await words(page), /The fullest disk is 0% full[^]*\b0% of 1/);
				const readAt = () => page.getAttribute(".health time", "datetime"),
					first = await readAt();

				const processes = [{kind: "gateway", name: "gone", state: "silent", seen_at: new Date(Date.now() - 16000)}];
				await page.route(STATUS, route => route.fulfill({json: {stale: false, problems: [], processes}}));
				await page.click("#disks summary");
				await page.evaluate(() => Object.defineProperty(document, "hidden", {value: true, configurable: true}));
				await fire();
				assert.equal(await readAt(), first);
				await page.evaluate(() => delete document.hidden && document.dispatchEvent(new Event("visibilitychange")));
				await page.waitForSelector("text=0 of 1 online");
				assert.match(await words(page, ".health.warning h2"), /1 process is not responding: gone/);
				assert.doesNotMatch(await words(page), /Last seen just now/);
				assert.equal(await page.locator("#disks [open] > summary:focus").count(), 1);
				assert.notEqual(await readAt(), first);

				await page.route(STORAGE, route => route.fulfill({status: 403, json: {}}), {times: 1});
				await fire();
				await page.waitForSelector("text=Automatic updates have stopped");
				assert.match(await words(page, ".health"), /not fully known/);
				assert.doesNotMatch(await words(page), /Running|Online/);
				await fire();
				await settled(page);
				const count = part => requests.filter(request => request.url().includes(part)).length;
				assert.deepEqual([count("manage/v1/storage"), count("session/elevation")], [3, 1]);

				const problem = {code: "disks_shared", severity: "info", summary: "Shared", remedy: "Run `<b>`", count: 3, details: ["<i>"]};
				await page.route(STATUS, route => route.fulfill({json: {stale: false, problems: [problem]}}));
				await go(page, "/admin");
				assert.match(await words(page), /see the recommendations[^]*Shared disks_shared\s+<i>\s+and 2 more\s+Run <b>\./);
				assert.match(await words(page, ".tiles"), /Database\s+Unknown\s+Not checked/);

				for (const [state, remaining_seconds, text] of [["running", 7500, /About 2 h 5 min/], ["stalled", null, /Stalled/]]) {
					const rebuild = {state, remaining_seconds, percent: 25, copied_bytes: 1e12, remaining_bytes: 3e12};
					await page.route(STATUS, route => route.fulfill({json: {stale: false, problems: [], rebuild}}));
					await go(page, "/admin");
					assert.match(await words(page, "#rebuild"), /25% done: 1\sTB copied, about 3\sTB left/);
					assert.match(await words(page, "#rebuild"), text);
				}

				const blocked = {...problem, code: "database_write_failed", severity: "critical"},
					database = {kind: "database", name: "db", state: "running", version: "15"},
					json = {stale: true, problems: [blocked], processes: [database]};
				await page.route(STATUS, route => route.fulfill({json}));
				await go(page, "/admin");
				assert.match(await words(page), /PostgreSQL 15\s+Writes fail[^]*Available replicas\s+Unknown/);
			},
			{login: given.admin, refused: answer => answer.status() === 403, fresh: true},
		);
	},

	async "what a restore has disabled can be enabled or dismissed"() {
		const problems = [{code: "disabled_by_restore", severity: "warning", summary: "Off", remedy: "Decide", count: 1, details: ["a"]}];
		await open(
			async page => {
				await page.route(STATUS, route => route.fulfill({json: {stale: false, problems}}));
				await page.route("**/disabled_by_restore/*dismiss", route => {
					Object.assign(problems[0], {severity: "info", dismissed: true});
					return route.fulfill({json: {}});
				});
				await go(page, "/admin");
				for (const [label, action] of [["Enable", "fix"], ["Dismiss", "dismiss"], ["Undo dismissal", "undismiss"]]) {
					await page.click(`.problems button:text-is("${label}")`);
					const [response] = await Promise.all([
						page.waitForResponse(`**/problems/disabled_by_restore/${action}`),
						redrawn(page),
						page.click(`dialog button:text-is("${label}")`),
					]);
					assert.equal(response.status(), 200);
				}
			},
			{login: given.admin},
		);
	},

	async "a translated remedy has the server's commands"() {
		const commands = {"packhouse logs keeper": "`kubectl logs k`", "packhouse up": ""},
			problems = [{code: "keeper_down", severity: "critical", count: 1, details: ["a"], commands}];
		await open(
			async page => {
				await page.route(STATUS, route => route.fulfill({json: {stale: true, problems}}));
				await go(page, "/admin");
				assert.equal(await words(page, "[data-code=keeper_down] p"), "kubectl logs k 会显示停止原因。 手册");
			},
			{login: given.admin, locale: "zh-CN"},
		);
	},

	async "purged data is freed after a confirmation"() {
		await open(
			async page => {
				const preview = {layers: 1, bytes: 500, backups_from: "2020-06-01T00:00:00Z", backups_until: "2021-06-01T00:00:00Z", confirmation: "1-2-3"},
					bodies = [];
				await page.route("**/storage/reclaim", route => {
					bodies.push(route.request().postDataJSON());
					return route.fulfill({json: preview});
				});
				await go(page, "/admin");
				await page.getByRole("button", {name: "Free purged data"}).click();
				assert.match(await words(page, "dialog[open]"), /500\sB[^]*2020[^]*2021[^]*become incomplete/);
				await page.locator("dialog[open]").getByRole("button", {name: "Free purged data"}).click();
				await page.getByText("Make a new backup now").waitFor();
				assert.deepEqual(bodies, [{dry_run: true}, {confirmation: "1-2-3"}]);
			},
			{login: given.admin},
		);
	},

	async "the date on which the disks will be full is extrapolated"() {
		await open(
			async page => {
				const cases = [
					[{"2020-01-01": 100, "2020-01-11": 200}, /80 days left[^]*At 10\sB per day, the average of the last 10 days/],
					[{"2020-01-01": 300, "2020-01-11": 200}, /Disks full: Not expected/],
					[{"2020-01-10": 100, "2020-01-11": 200}, /Used capacity\s+20%(?![^]*Disks full)[^]*A forecast needs/],
				];
				for (const [history, expected] of cases) {
					const days = Object.entries(history).map(([day, used_bytes]) => ({day, used_bytes}));
					await page.route(STORAGE, async route => {
						const response = await route.fetch();
						await route.fulfill({response, json: {...(await response.json()), days, used_bytes: 200, usable_bytes: 1000}});
					});
					await go(page, "/admin");
					assert.match(await words(page, "#storage"), expected);
				}
			},
			{login: given.admin},
		);
	},

	async "the state of the bucket is shown"() {
		const healthy = {
			...{url: "s3://layers/prod", mode: "primary", read_only: false, reachable: true, error: null, stale: false},
			...{stored_blobs: 1200, stored_bytes: 9e10, cold_blobs: 700, cold_bytes: 5e10, hot_bytes: 4e10, cache_size: 5e11},
			...{waiting_blobs: 0, waiting_bytes: 0, oldest_waiting_seconds: 0, adopted_blobs: 0, dead_objects: 3},
			updated_at: new Date().toISOString(),
			writable: true,
		};
		await open(
			async page => {
				let bucket;
				await page.route(STORAGE, async route => {
					const response = await route.fetch(),
						storage = await response.json();
					storage.nodes.forEach(node => Object.assign(node, {heard: true, bytes: 1e12, used_bytes: 7e9}));
					await route.fulfill({response, json: {...storage, copies_short: {}, fullest: 0, bucket}});
				});
				const show = async changes => {
					bucket = changes && {...healthy, ...changes};
					await go(page, "/admin");
					return words(page);
				};
				assert.doesNotMatch(await show(undefined), /In the bucket/);
				assert.match(await show({}), /Reachable[^]*Only in the bucket\s+700 layers, 50\sGB/);
				assert.match(await words(page), /Disk space used, without[^]*Layers on the disks\s+40\sGB[^]*not yet freed/);
				assert.match(
					await show({reachable: false, writable: false, error: "<b>403</b> AccessDenied"}),
					/Unreachable\s+<b>403<\/b>/,
				);
				assert.match(await show({stale: true, reachable: false, error: "stale"}), /Unknown[^]*Last report/);
				assert.match(await show({waiting_blobs: 1, oldest_waiting_seconds: 7200}), /Oldest: 2 hours ago/);
			},
			{login: given.admin},
		);
	},
});
