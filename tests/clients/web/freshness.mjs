// Checks that a page on which a test has changed something shows what a fresh load shows, also after Back.
import assert from "node:assert/strict";

const READS = /\/api\/v3\/(effect|dry-runs?|markdown|session)\b|\/preview$|dry_run=true/;
// Messages, selections, results of tests, secrets that are shown once, drafts, and times that advance by themselves.
const TRANSIENT = ".wrong, .selection, [aria-live], [data-kept], #matches, #secrets, datalist, time";

/** The page's text and its choices, its open sections, and the ids of the parts that it has kept from an earlier drawing. */
function snapshot(page, omitted = []) {
	return page.locator("main").evaluate((main, selector) => {
		for (const badge of main.querySelectorAll("form[id] .badge.warning:not([hidden])"))
			badge.closest("form").toggleAttribute("data-kept", true); // it has unsaved changes
		const walker = document.createTreeWalker(main, NodeFilter.SHOW_TEXT),
			lines = [];
		while (walker.nextNode()) {
			const {data, parentElement: parent} = walker.currentNode;
			const isChosen = parent.form ? parent.defaultSelected : parent.selected; // a form may hold a draft
			if (data.trim() && !parent.closest(selector) && isChosen !== false && parent.checkVisibility() === !parent.matches("option"))
				lines.push(data.trim());
		}
		const open = [...main.querySelectorAll("details")].map(one => one.open);
		return {lines, open, kept: [...main.querySelectorAll("[data-kept]")].map(one => `#${one.id}`)};
	}, [TRANSIENT, ...omitted].join());
}

/**
 * An init script for the requests that a test sends from within a page. It marks the changes, which the page cannot
 * know of, and reads each response, because an unread one keeps the network from becoming idle.
 */
export function markRequestsOfTests() {
	const {fetch} = window;
	window.fetch = async (url, options) => {
		if (!String(url).startsWith("/") || new Error().stack.includes("/assets/")) return fetch(url, options);
		const response = await fetch(url, {...options, headers: {...options?.headers, "X-Sent-By-Test": "1"}});
		await response.clone().arrayBuffer();
		return response;
	};
}

/** Follows the requests of a page. `settled` waits until the page is drawn. */
export function watchChanges(page, settled) {
	let changed = false,
		read = new Map(); // the ETag of each URL that the page has read since its last change
	const listener = answer => {
		const request = answer.request(),
			url = answer.url();
		if (!url.includes("/api/v3/") || READS.test(url)) return;
		if (request.method() === "GET") read.set(url, answer.headers().etag);
		else if (answer.ok() && !request.headers()["x-sent-by-test"] && !/"dry_run":true/.test(request.postData()))
			[changed, read] = [true, new Map()];
	};
	page.on("response", listener);

	/** Loads the page again. Background work, or the test itself, may have changed the data since the page read it. */
	async function compareWithFreshLoad(when) {
		await settled(page);
		const {lines, open, kept} = await snapshot(page),
			before = read;
		read = new Map();
		await page.reload({waitUntil: "commit"});
		await settled(page);
		if (open.length > 0) {
			await page.locator("main details").evaluateAll((all, wanted) => {
				all.forEach((one, at) => (one.open = wanted[at]));
				return new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)));
			}, open);
			await settled(page);
		}
		if ([...read].some(([url, tag]) => before.has(url) && before.get(url) !== tag)) return;
		assert.deepEqual(lines, (await snapshot(page, kept)).lines, `${page.url()} is stale ${when}`);
	}

	const isPage = async () => (await page.locator("main").count()) > 0;
	return {
		stop: () => page.off("response", listener),
		/** With `back`, it also checks the previous page, and leaves the browser there. */
		async check(back) {
			if (!changed || page.isClosed() || !(await isPage())) return;
			changed = false;
			await page.evaluate(() => {
				for (const dialog of document.querySelectorAll("dialog")) dialog.close();
				for (const selected of document.querySelectorAll("tbody input:checked")) selected.click();
			});
			await compareWithFreshLoad("after a change");
			const previous = back && await page.evaluate(() => window.navigation.entries()[window.navigation.currentEntry.index - 1]?.url);
			if (!previous || previous.includes("/api/v3/")) return;
			await page.goBack({waitUntil: "commit"});
			await settled(page);
			// A response from the cache would pass for data that has changed since.
			const cached = await page.evaluate(() => performance.getEntriesByType("resource")
				.filter(one => one.name.includes("/api/v3/") && one.deliveryType === "cache" && one.transferSize === 0)
				.map(one => one.name));
			assert.deepEqual(cached, [], "Back used the browser's cache");
			await compareWithFreshLoad("after Back");
		},
	};
}
