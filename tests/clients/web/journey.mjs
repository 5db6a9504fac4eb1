// A new user's way from a setup link to a restored package. It clicks from page to page, and uses no API except the push.
import assert from "node:assert/strict";
import {createHash} from "node:crypto";
import {given, go, open, PASSWORD, settled, tests, words} from "./client.mjs";

const MANIFEST = "application/vnd.oci.image.manifest.v1+json";

/** Clicks something that loads another page, or this one again. */
async function follow(page, selector) {
	await Promise.all([page.waitForEvent("load"), page.click(selector)]);
	await settled(page);
}

const SUBMIT = "dialog[open]:last-of-type [type=submit]";
const tab = (page, name) => follow(page, `:is(.tabs, .side, .sections) a:text-is('${name}')`);

async function menu(page, name) {
	await page.click("header .menu summary");
	await follow(page, `header .menu a:text-is('${name}')`);
}

async function setPassword(page, link) {
	await go(page, link);
	await page.fill("#new", PASSWORD);
	await page.fill("#again", PASSWORD);
	await follow(page, "form.card button");
	await page.fill("#password", PASSWORD);
	await follow(page, "form.card button");
}

/** Sends a request to the repository acme/shop as docker would, with a bearer token. */
async function registry(credentials, method, path, body, type = "application/octet-stream") {
	const headers = credentials ? {Authorization: `Basic ${Buffer.from(credentials).toString("base64")}`} : {},
		{token} = await (await fetch(`${given.url}/token?scope=repository:acme/shop:pull,push`, {headers})).json();
	return fetch(`${given.url}/v2/acme/shop/${path}`, {
		method,
		body,
		headers: {Authorization: `Bearer ${token}`, "Content-Type": type, Accept: MANIFEST},
	});
}

async function push(credentials, tag) {
	const blob = async (body, mediaType) => {
		const digest = `sha256:${createHash("sha256").update(body).digest("hex")}`;
		assert.equal((await registry(credentials, "POST", `blobs/uploads/?digest=${digest}`, body)).status, 201);
		return {mediaType, digest, size: body.length};
	};
	const manifest = {
		schemaVersion: 2,
		mediaType: MANIFEST,
		config: await blob('{"architecture":"amd64","os":"linux"}', "application/vnd.oci.image.config.v1+json"),
		layers: [await blob(`layer of ${tag}`, "application/vnd.oci.image.layer.v1.tar")],
	};
	assert.equal((await registry(credentials, "PUT", `manifests/${tag}`, JSON.stringify(manifest), MANIFEST)).status, 201);
}

const canPullAnonymously = async () => (await registry(null, "GET", "manifests/1.0")).ok;

let adaLink = "";

await tests({
	async "the site admin sets a password, and creates a user and an organization"() {
		await open(async page => {
			await setPassword(page, `/setup#${given.setup}`);
			await tab(page, "Administration");
			await tab(page, "Users");
			await page.click("text=New user");
			await page.fill("#user-login", "ada");
			await page.click(SUBMIT);
			adaLink = await words(page, "dialog code");
			await follow(page, "dialog button:text-is('Close')");
			await tab(page, "Organizations");
			await page.click("text=New organization");
			await page.fill("#org-login", "acme");
			await page.fill("#admin", "ada");
			await follow(page, SUBMIT);
			assert.match(await words(page), /acme[^]*ada/);
		});
	},

	async "the user creates a team and a repository, pushes, shares, deletes and restores"() {
		await open(
			async page => {
				await setPassword(page, adaLink);

				await menu(page, "acme");
				await tab(page, "Teams");
				await page.click("text=New team");
				await page.fill("#name", "Backend");
				await follow(page, SUBMIT);

				await tab(page, "Repositories");
				await page.click("text=Register repository");
				await page.fill("#repo-name", "shop");
				await follow(page, SUBMIT);
				await page.click("main button:text-is('Add team')");
				await page.fill("#grantee", "backend");
				await page.selectOption("#role", "Write");
				await page.click(SUBMIT);
				assert.equal(await page.inputValue(".grants li:has-text('Backend') select"), "push");

				await menu(page, "Tokens");
				if (!(await page.isVisible("#note"))) await page.click("text=New token");
				await page.fill("#note", "laptop");
				await page.click("button:text-is('Create token')");
				const credentials = `ada:${await page.inputValue(".secret")}`;
				await page.click(".made .copy");
				for (const tag of ["1.0", "pr-1", "pr-2"]) await push(credentials, tag);

				await menu(page, "acme");
				await follow(page, "tbody a:has-text('shop')");
				await tab(page, "Settings");
				await page.click("#source button");
				await page.fill("#repository", "shop");
				await page.click(SUBMIT);
				await page.click("text=Inherit access from acme/shop");
				await page.click(SUBMIT);
				await page.waitForSelector("#access >> text=have the same role on this package");
				await page.selectOption("#actions li:has-text('acme/shop') select", "write");
				await page.waitForSelector("#actions li select:enabled");

				assert.equal(await canPullAnonymously(), false);
				await page.click("#visibility button");
				await page.check("dialog [value=public]");
				await page.fill("#confirm", "shop");
				await page.click(SUBMIT);
				await page.waitForSelector("#visibility .visibility.public");
				assert.equal(await page.inputValue("#actions li select"), "write");
				assert.equal(await canPullAnonymously(), true);

				await tab(page, "Retention");
				await page.click("text=Add rule");
				await page.fill("#name", "Pull requests");
				await page.fill("#tags", "pr-*");
				await page.fill("#newest", "1");
				await page.click(SUBMIT);
				await page.click("main button:text-is('Save')");
				await page.waitForSelector("dialog >> text=Now: 0 images would be deleted");
				await page.click("dialog button:text-is('Save rules')");
				await page.waitForSelector(":text-is('Saved')");

				await tab(page, "Settings");
				await page.click("#delete button");
				await page.fill("#confirm", "shop");
				await page.click(SUBMIT);
				await page.waitForSelector("text=acme/shop was deleted");
				assert.equal(await canPullAnonymously(), false);
				await follow(page, "text=Restore package");
				assert.equal(await canPullAnonymously(), true);
				await tab(page, "Retention");
				assert.match(await words(page), /Pull requests/);

				await menu(page, "acme");
				await tab(page, "Settings");
				await follow(page, "main a:text-is('Audit log')");
				const log = await words(page, "tbody");
				for (const sentence of [
					`${given.admin} gave ada the owner role in acme`,
					"ada gave the team backend the write role on the repository shop",
					"ada pushed pr-2 to acme/shop",
					"ada made acme/shop inherit access from acme/shop",
					"ada gave the workflows of acme/shop the write role on acme/shop",
					"ada changed the visibility of acme/shop to public",
					"ada changed the retention settings of acme/shop",
					"ada restored the package acme/shop",
				])
					assert.ok(log.includes(sentence), `${sentence}\n${log}`);
				await page.click("summary:has-text('changed the visibility of acme/shop to public')");
				assert.match(await words(page, "tbody details[open]"), /Visibility\s+private → public[^]*package\.visibility_set/);
			},
			{permissions: ["clipboard-write", "clipboard-read"]},
		);
	},
});
