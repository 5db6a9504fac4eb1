// A new registry's first users. They click from page to page, and run the commands that the pages show.
import assert from "node:assert/strict";
import {given, go, layoutFaults, open, PASSWORD, redrawn, review, settled, tests, words} from "./client.mjs";
import {Terminal} from "./terminal.mjs";

const {admin, language} = given;
const loopback = `http://localhost:${new URL(given.url).port}`;

/** Clicks something that loads another page, or this one again. */
async function follow(page, selector) {
	await Promise.all([redrawn(page), page.click(selector)]);
	await settled(page);
}

const SUBMIT = "dialog[open]:last-of-type [type=submit]";
const tab = (page, name) => follow(page, `:is(.tabs, .side, .sections) a:text-is('${name}')`);

async function menu(page, name) {
	await page.click("header .menu summary");
	await follow(page, `header .menu a:text-is('${name}')`);
}

/** Follows the checklist's first open step, after `done` completed ones. */
async function nextStep(page, done) {
	if (done > 0) await follow(page, ".brand");
	assert.equal(await page.locator("#checklist .badge").count(), done);
	await follow(page, "#checklist a >> nth=0");
}

/** Creates a token through the link beside the commands. */
async function createToken(page) {
	for (const summary of await page.locator(".commands details:not([open]):has(a[href*=tokens]) > summary").all())
		await summary.click();
	const [form] = await Promise.all([page.context().waitForEvent("page"), page.click(".commands a[href*=tokens]")]);
	await form.fill("#note", "laptop");
	await form.press("#note", "Enter");
	const token = await form.inputValue(".secret");
	await form.close();
	return token;
}

/** Runs the page's commands for each client, without the configuration and the login of the previous one. */
async function runCommands(page, token, ...clients) {
	for (const client of clients) {
		await page.selectOption("main select:has([value=skopeo])", client);
		await new Terminal(token).follow(page);
	}
}

async function canPullAnonymously() {
	const {token} = await (await fetch(`${given.url}/token?scope=repository:acme/shop:pull`)).json();
	return (await fetch(`${given.url}/v2/acme/shop/tags/list`, {headers: {Authorization: `Bearer ${token}`}})).ok;
}

const openPackage = (page, name) => follow(page, `tbody a.name[href$='/${name}']`);

let token = "";

async function joinAndPull(page, link, share) {
	await go(page, link);
	await page.fill("#login", "ada");
	await page.fill("#password", PASSWORD);
	await page.fill("#again", PASSWORD);
	await follow(page, "main [type=submit]");
	assert.match(await words(page, ".note"), {en: /private packages/, zh: /私有软件包/}[language]);
	await runCommands(page, await createToken(page), "podman");
	await share();
	await follow(page, ".commands a[href='/acme']");
	await openPackage(page, `hello-${admin}`);
	await page.waitForSelector(".visibility.private");
	const readToken = await createToken(page);
	await new Terminal().run("docker image prune --all --force");
	await runCommands(page, readToken, "skopeo", "podman", "docker");
	assert.deepEqual(await layoutFaults(page), []);
}

await tests({
	async "the checklist leads from the first link to a colleague's pull of a private image"() {
		await open(
			async page => {
				await go(page, `/setup#${given.setup}`);
				await page.fill("#new", PASSWORD);
				await page.fill("#again", PASSWORD);
				await follow(page, "form.card button");

				await nextStep(page, 0);
				await page.fill("#org-login", "acme");
				await follow(page, SUBMIT);

				await nextStep(page, 1);
				token = await createToken(page);
				await runCommands(page, token, "helm", "skopeo", "docker");

				await nextStep(page, 2);
				assert.match(await words(page, "dialog h2"), {en: /turned off/, zh: /已关闭/}[language]);
				await page.click(SUBMIT);
				await page.waitForSelector("dialog #email");
				await page.click(SUBMIT);
				const link = await words(page, "dialog code");
				await page.click(SUBMIT);

				const share = async () => {
					await nextStep(page, 3);
					await page.fill("#grantee", "ada");
					await page.press("#grantee", "Enter");
					await page.waitForSelector(".grants >> text=ada");
				};
				await open(colleague => joinAndPull(colleague, link, share), {locale: language});
				await follow(page, ".brand");
				assert.equal(await page.locator("#checklist .badge").count(), 4);
				await openPackage(page, `hello-${admin}-chart`);
				await new Terminal(token).follow(page, ".artifact");
			},
			{locale: language},
		);
	},
});

// These depend on English texts and on plain HTTP.
if (language === "en") await tests({
	async "the commands of the help page work on a loopback address"() {
		await open(
			async page => {
				await go(page, "/help");
				await runCommands(page, token, "helm", "skopeo", "podman", "docker");
				assert.equal(await page.locator(".setup").count(), 0);
			},
			{login: admin, baseURL: loopback, others: [loopback]},
		);
	},

	async "an owner creates a team and a repository, pushes, shares, deletes and restores"() {
		await open(
			async page => {
				await go(page, "/");
				await menu(page, "acme");
				await tab(page, "Teams");
				await page.click("text=New team");
				await page.fill("#name", "后端组");
				await page.fill("#slug", "backend");
				await follow(page, SUBMIT);

				await tab(page, "Repositories");
				await page.click("text=Register repository");
				await page.fill("#repo-name", "shop");
				await follow(page, SUBMIT);
				await page.click("main button:text-is('Add team')");
				await page.fill("#grantee", "backend");
				await page.selectOption("#role", "Write");
				await page.click(SUBMIT);
				assert.equal(await page.inputValue(".grants li:has-text('后端组') select"), "push");

				const {host} = new URL(given.url);
				await new Terminal(token).run(`docker login ${host} -u ${admin}
					for tag in 1.0 pr-1 pr-2; do tar -c -T /dev/null | docker import - ${host}/acme/shop:$tag; done
					docker push --all-tags ${host}/acme/shop`);

				await menu(page, "acme");
				await follow(page, "tbody a:has-text('shop')");
				await tab(page, "Settings");
				await page.click("#source button");
				await page.fill("#repository", "shop");
				await review(page);
				await page.click(SUBMIT);
				await page.click("text=Inherit access from acme/shop");
				await page.click(SUBMIT);
				await page.waitForSelector("#access >> text=have the same role on this package");
				await page.selectOption("#actions li:has-text('acme/shop') select", "write");
				await page.click(SUBMIT);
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
				await follow(page, "button:text-is('Restore')");
				assert.equal(await canPullAnonymously(), true);
				await tab(page, "Retention");
				assert.match(await words(page), /Pull requests/);

				await menu(page, "acme");
				await tab(page, "Settings");
				await follow(page, "main a:text-is('Audit log')");
				const log = await words(page, "tbody");
				for (const sentence of [
					`gave ${admin} the owner role in acme`,
					"gave the team 后端组 the write role on the repository shop",
					"pushed pr-2 to acme/shop",
					"made acme/shop inherit access from acme/shop",
					"gave the workflows of acme/shop the write role on acme/shop",
					"changed the visibility of acme/shop to public",
					"changed the retention settings of acme/shop",
					"restored the package acme/shop",
				])
					assert.ok(log.includes(`${admin} ${sentence}`), `${sentence}\n${log}`);
				await page.click("summary:has-text('changed the visibility of acme/shop to public')");
				assert.match(await words(page, "tbody details[open]"), /Visibility\s+private → public[^]*package\.visibility_set/);
			},
			{login: admin, refused: response => response.status() === 404},
		);
	},
});
