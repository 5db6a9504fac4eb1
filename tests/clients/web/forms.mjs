// Visits the given pages and their views, and lets form_probe.mjs try everything on them.
import assert from "node:assert/strict";
import {given, open} from "./client.mjs";
import {installProbe} from "./form_probe.mjs";

const SIGNED_OUT = /^\/(login|setup|join)(#|$)/;
const faults = [],
	forms = [];

/** Links that differ only in an ID, a name or the order of a list lead to the same view. */
function viewOf(address) {
	const {pathname, searchParams} = new URL(address, given.url);
	const names = [...searchParams].filter(([name]) => !/^(sort|direction|order|after|page)$/.test(name));
	return `${pathname}?${names.map(([name, value]) => (/^(view|tab|role)$/.test(name) ? value : name))}`;
}

async function visit(page, first) {
	const views = new Map([[viewOf(first), first]]);
	for (const address of views.values()) {
		await page.goto(address, {waitUntil: "commit"});
		await page.locator("main:not([aria-busy], :empty, :has([aria-busy]))").waitFor({state: "attached"});
		const found = await page.evaluate(all => window.probePage(...all), [given.values, given.seed, forms]);
		console.log([address, ...found.forms, ...found.faults.map(fault => `FAULT ${fault}`)].join("\n  "));
		forms.push(...found.forms);
		faults.push(...found.faults.map(fault => `${address}: ${fault}`));
		for (const link of found.links) if (!views.has(viewOf(link))) views.set(viewOf(link), link);
	}
}

for (const login of [null, given.login]) {
	const pages = given.pages.filter(address => SIGNED_OUT.test(address) === (login === null));
	if (pages.length === 0) continue;
	await open(
		async page => {
			await page.addInitScript(installProbe);
			if (login) await page.evaluate(() => fetch("/api/v3/session/elevation", {method: "POST", body: "{}"}));
			page.on("dialog", dialog => dialog.accept()); // the question about unsaved edits
			for (const address of pages) {
				if (!login) await page.context().clearCookies(); // the sign-in form has signed in
				await visit(page, address).catch(error => faults.push(`${address}: ${error.stack}`));
			}
			await page.goto("/api/v3/session"); // the last page is full of input, and differs from a fresh load
		},
		{login, locale: given.locale, refused: answer => answer.status() < 500},
	);
}
assert.deepEqual(faults, [], faults.join("\n"));
assert.ok(!given.everything || forms.length > 100, `only ${forms.length} forms were found`);
