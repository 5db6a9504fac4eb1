// /admin/github: connects the registry to GitHub through a GitHub App, and tests the connection.
import {
	card, confirmDialog, el, field, fill, formatDuration, normalizeDuration, notice, onSubmit, showDialog, showInfo,
	spellDuration, splitList,
} from "./core.js";
import {admin, adminPage, menuItem} from "./admin";
import {texts} from "../text/admin_github";

const PATH = "admin/github";

/**
 * @param {keyof typeof texts.labels} name @param {Record<string, any>} attributes @param {"input" | "textarea"} [tag]
 */
function input(name, attributes, tag = "input") {
	const made = el(tag, {id: `github-${name}`, name, autocomplete: "off", spellcheck: "false", ...attributes});
	return field(texts.labels[name], made, texts.hints[name]);
}

/** @param {Api.GitHubOrganization[]} organizations */
const names = organizations => organizations.map(one => one.name).join(", ");

/** A message without a translation stays in English. @param {string} text */
const translated = text => texts.problems.reduce((result, [phrase, words]) => result.replace(phrase, words), text);

/** @param {string[]} problems */
const problemList = problems => notice("warning", el("ul", null, problems.map(text => el("li", null, translated(text)))));

/**
 * Tests the settings, and stores them only if the test passes.
 * @param {Api.GitHubConnection | {url: string, organizations: Api.GitHubOrganization[]}} old
 */
async function edit(old) {
	const stored = "app_id" in old ? old : null;
	const secret = {required: !stored, placeholder: stored && texts.unchanged};
	const ci = el("input", {type: "checkbox", checked: !stored});
	const result = el("div");
	const fields = el("div", null,
		input("organizations", {required: true, value: names(old.organizations)}),
		input("app_id", {required: true, type: "number", min: "1", value: stored?.app_id}),
		input("client_id", {required: true, value: stored?.client_id}),
		input("client_secret", {type: "password", autocomplete: "new-password", ...secret}),
		input("private_key", {rows: "3", ...secret}, "textarea"),
		input("renewal_limit", {required: true, value: formatDuration(stored?.renewal_limit ?? 30 * 86400)}),
		input("enterprise", {value: stored?.enterprise, input: () => stored && (ci.checked = true)}),
		el("div", {class: "choices"}, el("label", null, ci, stored ? texts.addRules : texts.trustJobs)),
		result);
	const read = (/** @type {string} */ name) => /** @type {any} */ (fields.querySelector(`[name=${name}]`)).value.trim();
	let shown = "";
	const save = async () => {
		const body = {
			url: old.url,
			organizations: splitList(read("organizations")).map(name => ({name})),
			app_id: Number(read("app_id")),
			client_id: read("client_id"),
			client_secret: read("client_secret") || undefined,
			private_key: read("private_key") || undefined,
			renewal_limit: normalizeDuration(read("renewal_limit")),
			enterprise: read("enterprise") || null,
		};
		/** @type {Api.GitHubTest} */
		const {ok, problems, warnings, organizations} = (await admin(`${PATH}/test`, {method: "POST", body})).data;
		fill(result, !ok && problemList(problems));
		if (!ok) throw new Error(texts.notSaved);
		if (warnings.length > 0 && warnings.join() !== shown) {
			shown = warnings.join();
			fill(result, problemList(warnings));
			throw new Error(texts.saveAgain);
		}
		return admin(PATH, {method: "PUT", body: {...body, organizations, ci: ci.checked}});
	};
	await showDialog(texts.credentials, fields, texts.connect, save, {guard: true});
}

async function test() {
	/** @type {Api.GitHubTest} */
	const {ok, problems, notes, callback_url} = (await admin(`${PATH}/test`, {method: "POST", body: {}})).data;
	showInfo(texts.test, el("div", null,
		ok ? notice("good", texts.passed(callback_url)) : problemList(problems),
		notes.map(text => el("p", null, translated(text)))));
}

async function disconnect() {
	const send = () => admin(PATH, {method: "DELETE"});
	await confirmDialog(texts.disconnectTitle, texts.disconnectWhy, texts.disconnect, send);
}

/** @param {Api.GitHubConnection} connection @param {boolean} mayChange */
function summary(connection, mayChange) {
	const rows = [
		[texts.labels.organizations, Object.entries(connection.local_names)
			.map(([name, login]) => (name.toLowerCase() === login ? name : `${name} → ${login}`)).join(", ")],
		[texts.registering, connection.ci_organizations.join(", ") || texts.nothing],
		[texts.labels.enterprise, connection.enterprise ?? texts.nothing],
		[texts.labels.renewal_limit, spellDuration(connection.renewal_limit)],
		[texts.labels.app_id, String(connection.app_id)],
		[texts.labels.client_id, connection.client_id],
		[texts.callback, connection.callback_url],
	];
	const actions = [
		menuItem(texts.test, test), menuItem(texts.edit, () => edit(connection)), menuItem(texts.disconnect, disconnect),
	];
	return card(connection.url, [
		el("dl", {class: "config"}, rows.map(([label, value]) => [el("dt", null, label), el("dd", null, value)])),
		mayChange && el("p", null, actions.map(button => [button, " "])),
	]);
}

function setUp() {
	const wrong = el("p", {class: "wrong", role: "alert"}),
		steps = el("div");
	const form = el("form", {class: "questions"},
		input("organization", {required: true}),
		input("url", {required: true, value: "https://github.com"}),
		wrong,
		el("button", {type: "submit", class: "main"}, texts.next));
	const showSteps = async () => {
		const [name, url] = ["organization", "url"].map(key => String(new FormData(form).get(key)).trim());
		const {data} = await admin(`${PATH}/registration?${new URLSearchParams({organization: name, url})}`);
		fill(steps, el("ol", null,
			el("li", null, el("a", {href: data.url, target: "_blank", rel: "noreferrer"}, texts.register)),
			el("li", null, texts.install),
			el("li", null, menuItem(texts.credentials, () => edit({url, organizations: [{name}]})))));
	};
	return card(texts.connectTitle, [onSubmit(form, wrong, showSteps), steps]);
}

adminPage(async ({sign_in: ways}, mayChange) => {
	/** @type {Api.GitHubConnection | null} */
	const connection = ways.issuers.some(one => one.github) ? (await admin(PATH)).data : null;
	return [
		el("p", {class: "quiet"}, texts.why),
		connection ? summary(connection, mayChange) : mayChange ? setUp() : el("p", null, texts.none),
	];
});
