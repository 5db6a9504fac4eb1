// /admin/organizations: lists, creates, renames and deletes organizations, and sets their quotas.
import {accountPage, sortHeading, usageCells, usageHeadings} from "./account_usage";
import {a, admin, adminPage, changeMenu, findField, menuItem, openedBy, renameAccount} from "./admin";
import {accountAddress, avatar, count, el, field, icon, showDialog, t, table} from "./core.js";
import {deleteOrganization, personField} from "./organization";
import {askQuota} from "./quota";
import {texts} from "../text/organizations";

const asked = new URLSearchParams(location.search);

/** @param {string} mine the default owner */
async function create(mine) {
	const login = el("input", {id: "org-login", name: "login", required: true, maxlength: "255", spellcheck: "false"}),
		name = el("input", {id: "profile_name", maxlength: "255"}),
		[owner, found] = personField("admin");
	owner.value = mine;
	const {data} = await showDialog(
		texts.add,
		[
			field(texts.login, login, texts.loginWhy(location.host)),
			field(texts.displayName, name),
			field(texts.owner, owner, found, texts.ownerWhy),
		],
		texts.create,
		() =>
			admin("admin/organizations", {
				method: "POST",
				body: {login: login.value.trim(), admin: owner.value.trim(), profile_name: name.value.trim() || null},
			}),
		{errors: {"login.already_exists": t.nameTaken, login: t.organizationRule, admin: t.noSuchUser}},
	);
	location.assign(`/orgs/${data.login}/people`);
}

/** @param {Api.AccountUsage} organization */
function row(organization) {
	const {login, name, description, members} = organization;
	const about = name || description;
	const link = el("a", {class: "name", href: accountAddress(login)}, login);
	const note = about && el("span", {class: "about"}, el("bdi", null, about));
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "wide"}, el("div", {class: "entry"}, avatar(login, true), el("div", null, link, note))),
		usageCells(organization),
		el("td", {class: "number", "data-label": texts.members}, count(members)),
		el(
			"td",
			{class: "act"},
			changeMenu(
				login,
				menuItem(a.quota, () => askQuota(`orgs/${login}`, admin)),
				el("a", {href: `/organizations/${login}/settings/storage`}, texts.usage),
				menuItem(a.rename, () => renameAccount("organizations", login)),
				menuItem(a.delete, () => deleteOrganization(login, admin)),
			),
		),
	);
}

adminPage(async ({user}) => {
	const part = asked.get("q") ?? "",
		{accounts, pager} = await accountPage("organization"),
		click = () => create(user?.login ?? "");
	return [
		el("div", {class: "tools"}, findField(texts.find), openedBy("#new", el("button", {type: "button", class: "main", click}, texts.add))),
		accounts.length > 0
			? table([sortHeading("name", t.name), ...usageHeadings(), sortHeading("members", texts.members, "number"), ["", "act"]], accounts.map(row))
			: el("div", {class: "empty"}, icon("people"), el("h2", null, part ? texts.noMatch : texts.none), el("p", null, texts.noneWhy)),
		pager,
	];
});
