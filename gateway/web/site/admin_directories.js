// /admin/directories: adds, edits, tests and syncs LDAP directories.
import {
	ago, badge, card, choice, confirmDialog, el, field, formatDuration, icon, normalizeDuration, notice,
	redrawSoon, showDialog, showInfo, t,
} from "./core.js";
import {admin, adminPage, auditorDetails, menuItem} from "./admin";
import {texts} from "../text/admin_directories";

const PATH = "admin/directories";
const REQUIRED = ["url", "base_dn"];

/** Sends only the edited fields. An emptied field returns to its default. @param {Api.Directory | null} old */
async function edit(old) {
	/** @type {Record<string, any>} */
	const values = {enabled: true, ...old, sync_interval: formatDuration(old?.sync_interval ?? 600)};
	values.renewal_limit = formatDuration(old?.renewal_limit ?? 30 * 86400);
	/** @type {Record<string, any>} */
	const inputs = {};
	/** @param {keyof typeof texts.labels} name @param {any} input */
	const register = (name, input) => (inputs[name] = Object.assign(input, {id: `directory-${name}`, name}));
	/** @param {keyof typeof texts.labels} name @param {Record<string, any>} [attributes] @param {"input" | "textarea"} [tag] */
	const text = (name, attributes, tag = "input") => {
		const input = el(tag, {required: REQUIRED.includes(name), autocomplete: "off", spellcheck: "false", ...attributes});
		return field(texts.labels[name], register(name, Object.assign(input, {value: values[name] ?? ""})), texts.hints[name]);
	};
	/** @param {"enabled" | "link_by_username"} name */
	const checkbox = name => el("label", null, register(name, el("input", {type: "checkbox", checked: values[name]})), texts.labels[name]);
	const content = [
		old === null && field(texts.labels.kind, register("kind", choice(texts.labels.kind, Object.entries(texts.kinds), "openldap", () => null))),
		text("url"),
		text("ca_certificate", {rows: "3"}, "textarea"),
		text("bind_dn"),
		text("bind_password", {type: "password", autocomplete: "new-password", placeholder: old?.has_bind_password && texts.unchanged}),
		text("base_dn"),
		text("user_filter"),
		text("login_attribute"),
		text("group_base_dn"),
		text("group_filter"),
		text("sync_interval", {required: true}),
		text("renewal_limit"),
		el("div", {class: "choices"}, checkbox("link_by_username"), checkbox("enabled")),
	];
	/** @param {any} input */
	const read = input => {
		if (input.type === "checkbox") return input.checked;
		if (["sync_interval", "renewal_limit"].includes(input.name)) return normalizeDuration(input.value) || null;
		return (input.type === "password" ? input.value : input.value.trim()) || null;
	};
	const initial = Object.fromEntries(Object.entries(inputs).map(([name, input]) => [name, old ? read(input) : null]));
	const save = () => {
		const edited = Object.entries(inputs).map(([name, input]) => [name, read(input)]);
		const body = Object.fromEntries(edited.filter(([name, value]) => value !== initial[name]));
		if (body.bind_dn === null) body.bind_password = null;
		return admin(old ? `${PATH}/${old.id}` : PATH, {method: old ? "PATCH" : "POST", body});
	};
	await showDialog(old ? texts.edit : texts.add, content, t.save, save, {guard: true});
}

/** @param {string[]} lines */
const lineList = lines => el("div", null, lines.map(line => el("div", null, el("bdi", null, line))));

/** @param {[string, any][]} rows */
const facts = rows => el("dl", {class: "config"}, rows.map(([label, value]) => [el("dt", null, label), el("dd", null, value)]));

/** @param {Api.DirectoryUser} user */
function preview({dn, subject, account, sign_in, username_reused, groups, roles}) {
	const roleNames = roles.map(({organization, team, team_name, role}) =>
		role === "auditor" ? texts.auditor
		: organization === null ? texts.siteAdmin : `${organization}${team ? `/${team_name ?? team}` : ""}: ${texts.roleNames[role]}`,
	);
	return facts([
		["DN", el("bdi", null, dn)],
		[texts.subject, subject],
		[t.login, account ?? texts.nothing],
		[t.signIn, texts.outcomes[sign_in === "username_taken" && username_reused ? "username_reused" : sign_in]],
		[texts.groups, groups?.length === 0 ? texts.nothing : lineList(groups ?? [texts.tooManyGroups])],
		[texts.roles, roles.length === 0 ? texts.nothing : lineList(roleNames)],
	]);
}

/** @param {Api.Directory} directory */
async function test({id}) {
	const name = el("input", {id: "username", name: "username", autocomplete: "off", autocapitalize: "none", spellcheck: "false"});
	const send = () => admin(`${PATH}/${id}/test`, {method: "POST", body: {username: name.value.trim() || undefined}});
	/** @type {Api.DirectoryTest} */
	const {message, user} = (await showDialog(texts.test, field(t.login, name, texts.testWhy), texts.test, send)).data;
	showInfo(texts.test, user ? preview(user) : notice(message === null ? "good" : "warning", message ?? texts.connected));
}

/** @param {Api.Directory} directory @param {number} [removals] */
async function sync({id, sync: {removals: lines}}, removals) {
	const send = () => admin(`${PATH}/${id}/sync`, {method: "POST", body: {removals}});
	await (removals ? confirmDialog(texts.held(removals), lineList(lines), texts.confirm, send) : send());
}

/** @param {Api.Directory} directory */
async function remove({id, url}) {
	await confirmDialog(texts.removeTitle(url), texts.removeWhy, t.remove, () => admin(`${PATH}/${id}`, {method: "DELETE"}));
}

/** @param {Api.Directory} d @param {boolean} mayChange */
function draw(d, mayChange) {
	const {pending, completed_at, error, held, warnings, users} = d.sync;
	const actions = [
		menuItem(texts.test, () => test(d)),
		d.enabled && menuItem(texts.sync, () => sync(d)),
		menuItem(texts.edit, () => edit(d)),
		menuItem(t.remove, () => remove(d)),
	];
	const state = d.enabled ? pending && badge(texts.pending) : badge(texts.disabled, "warning");
	const review = mayChange && el("button", {type: "button", click: () => sync(d, held)}, texts.review);
	if (d.enabled && pending) redrawSoon();
	return card(d.url, [
		error !== null && notice("warning", texts.failed(error)),
		held > 0 && !pending && notice("warning", [texts.held(held), " ", review]),
		warnings.length > 0 && notice("warning", lineList(warnings)),
		facts([
			["ID", String(d.id)],
			[texts.labels.kind, texts.kinds[d.kind]],
			[texts.labels.base_dn, el("bdi", null, d.base_dn)],
			[texts.users, String(users)],
			[texts.lastSync, [completed_at ? ago(completed_at) : texts.nothing, " ", state]],
		]),
		mayChange && el("p", null, actions.map(button => [button, " "])),
		auditorDetails(d.url, () => d),
	]);
}

adminPage(async (_, mayChange) => {
	/** @type {Api.Directory[]} */
	const directories = (await admin(PATH)).data;
	return [
		el("div", {class: "tools"}, el("p", {class: "quiet"}, texts.why), mayChange && el("button", {type: "button", class: "main", click: () => edit(null)}, texts.add)),
		directories.length > 0
			? directories.map(one => draw(one, mayChange))
			: el("div", {class: "empty"}, icon("key"), el("h2", null, texts.none)),
	];
});
