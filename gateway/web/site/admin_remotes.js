// /admin/remotes: the mirrors, and the remotes of all accounts with the failing ones first.
import {a, admin, adminPage, changeMenu, menuItem, openedBy} from "./admin";
import {accountAddress, autocompleteField, badge, confirmDialog, el, field, fieldError, showDialog, t, table} from "./core.js";
import {allPages} from "./paging";
import {isFailing, remoteTable} from "./remote";
import {texts} from "../text/admin_remotes";

const NAME = {autocomplete: "off", autocapitalize: "none", spellcheck: "false", maxlength: "255"};

/** The API orders remotes by ID, so sorting them by status needs all pages. @returns {Promise<Api.Remote[]>} */
async function allRemotes() {
	const remotes = await allPages("admin/remotes?per_page=100", admin);
	return remotes.sort((x, y) => Number(isFailing(y)) - Number(isFailing(x)));
}

/** @param {Api.Remote} remote */
function addressOf({id, owner: {login, type}}) {
	return type === "User" ? `/settings/remotes?user=${login}&remote=${id}` : `/organizations/${login}/settings/remotes?remote=${id}`;
}

/** @param {string} host */
const mirrorPath = host => `admin/mirrors/${encodeURIComponent(host)}`;

/** Resolves to false if the user cancels. @param {Api.Mirror} current @param {string | null} next @returns {Promise<boolean>} */
function confirmReplacement({host, organization, organization_deleted}, next) {
	if (!organization_deleted && organization === next) return Promise.resolve(true);
	const why = texts.replaceWhy(host, organization_deleted ? texts.deletedSource : (organization ?? texts.ownSource), next ?? texts.ownSource);
	return new Promise(resolve => {
		showDialog(texts.replaceTitle(host), el("p", null, why), texts.replace, async () => resolve(true), {danger: true, cancelled: () => resolve(false)});
	});
}

/** @param {Api.Mirror | null} old @param {Api.Remote[]} remotes */
async function editMirror(old, remotes) {
	const host = el("input", {id: "host", ...NAME, required: true, pattern: "[^\\/]+", title: texts.hostRule, value: old?.host, readonly: old !== null}),
		server = el("input", {id: "server_name", ...NAME, value: old?.server_name}),
		own = el("input", {
			type: "checkbox",
			checked: old?.organization === null && !old.organization_deleted,
			change: () => (organization.disabled = own.checked),
		}),
		[organization, caches] = autocompleteField({id: "organization", required: true, disabled: own.checked, value: old?.organization}, async () =>
			remotes.filter(one => one.mode === "cache").map(one => [one.owner.login, one.url]),
		);
	const save = async () => {
		const name = host.value.trim(),
			next = own.checked ? null : organization.value.trim().toLowerCase();
		const [current] = (await admin(`admin/mirrors?host=${encodeURIComponent(name)}`)).data;
		if (current && !(await confirmReplacement(current, next))) throw fieldError("", texts.notReplaced);
		// "Add mirror" does not show the server name of a mirror that it replaces, so an empty field keeps it.
		const server_name = server.value.trim() || (old ? null : current?.server_name);
		return admin(mirrorPath(name), {method: "PUT", body: {organization: next, server_name}});
	};
	await showDialog(
		old ? texts.editMirror : texts.addMirror,
		[
			field(texts.host, host, texts.hostWhy),
			field(texts.organization, organization, caches, texts.organizationWhy),
			el("label", null, own, texts.serveOwn),
			field(texts.serverName, server, texts.serverNameWhy),
		],
		t.save,
		save,
		{guard: true, errors: {host: texts.hostRule, organization: texts.noOrganization, "server_name.already_exists": t.nameTaken}},
	);
}

/** @param {Api.Mirror} mirror @param {false | (() => Promise<void>)} edit */
function mirrorRow({host, organization, organization_deleted, server_name}, edit) {
	const remove = () =>
		confirmDialog(texts.removeTitle(host), texts.removeWhy, t.remove, () => admin(mirrorPath(host), {method: "DELETE"}));
	const target = organization === null ? texts.ownPackages : el("a", {href: accountAddress(organization)}, organization);
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("span", {class: "name"}, host)),
		el("td", {"data-label": texts.organization}, organization_deleted ? badge(texts.organizationDeleted, "danger", "warning") : target),
		el("td", {"data-label": texts.serverName}, server_name),
		el("td", {class: "act"}, edit && changeMenu(host, menuItem(texts.edit, edit), menuItem(texts.remove, remove))),
	);
}

const newCache = async () => (await import("./remote_form.js")).createCache();

adminPage(async (_, mayChange) => {
	const [remotes, found] = await Promise.all([allRemotes(), admin("admin/mirrors?per_page=100")]);
	/** @type {Api.Mirror[]} */
	const mirrors = found.data;
	const button = (/** @type {string} */ text, /** @type {() => any} */ click) => el("button", {type: "button", click}, text);
	return [
		el("div", {class: "tools"}, el("h2", null, texts.mirrors), mayChange && button(texts.addMirror, () => editMirror(null, remotes))),
		el("p", {class: "quiet"}, texts.mirrorsWhy),
		mirrors.length > 0 &&
			table(
				[texts.host, texts.organization, texts.serverName, el("th", {class: "act"}, el("span", {class: "away"}, a.change))],
				mirrors.map(one => mirrorRow(one, mayChange && (() => editMirror(one, remotes)))),
			),
		el(
			"section",
			{class: "part"},
			el("div", {class: "tools"}, el("h2", null, texts.remotes), mayChange && openedBy("#new", button(texts.newCache, newCache))),
			remotes.length > 0 ? remoteTable(remotes, addressOf, true) : el("p", {class: "quiet"}, texts.noRemotes),
		),
	];
});
