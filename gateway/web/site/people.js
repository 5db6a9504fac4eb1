// /orgs/ORG/people: the members of an organization and their roles. Owners also see the outside collaborators.
import {api, choice, el, field, icon, list, savedChoice, showDialog, t, table, withAvatar} from "./core.js";
import {numbered, org, organizationPage, pages, personField, searchField} from "./organization.js";

/** @typedef {import("./organization.js").Scene} Scene */
/** @typedef {keyof typeof texts.roles} Role */

const asked = new URLSearchParams(location.search);
const part = asked.get("q") ?? "",
	role = asked.get("role") ?? "";
const outside = role === "outside";
const ROLES = /** @type {[Role, string][]} */ (Object.entries(texts.roles));

const OUTSIDE = /** @type {[string, string][]} */ ([["outside", texts.outsiders]]);

const members = async () => {
	if (outside) return numbered(`orgs/${org}/outside_collaborators`);
	const path = `orgs/${org}/members${role === "" ? "" : `?role=${role}`}`;
	if (part === "") return numbered(path);
	const after = asked.get("after") ?? "";
	return list(`${path}${role === "" ? "?" : "&"}q=${encodeURIComponent(part)}&after=${after}&per_page=50`, 50);
};

/** Two cells: login and name. @param {Api.Account} person */
function nameOf(person) {
	return [
		el("td", null, withAvatar(person.login, el("a", {class: "name", href: `/${person.login}`}, person.login))),
		el("td", {class: "wide"}, person.name && el("span", {class: "about"}, el("bdi", null, person.name))),
	];
}

/** @param {Api.Account} person @param {Scene} scene */
function remove(person, {mine, again}) {
	const own = person.login === mine;
	return showDialog(
		own ? texts.leaveTitle(org) : texts.removeTitle(person.login, org),
		el("p", null, own ? texts.leaveWhy : texts.removeWhy),
		own ? texts.leave : texts.remove,
		() =>
			api(`orgs/${org}/${outside ? "outside_collaborators" : "members"}/${person.login}`, {
				method: "DELETE",
			}),
		{danger: true},
	).then(() => (own ? location.assign("/") : again()));
}

/** @param {Api.OrganizationMember} person @param {Scene} scene */
function row(person, scene) {
	const manages = scene.manages,
		own = person.login === scene.mine;
	const change = (/** @type {string} */ value) =>
		api(`orgs/${org}/memberships/${person.login}`, {method: "PUT", body: {role: value}});
	return el(
		"tr",
		{"data-row": true},
		nameOf(person),
		el(
			"td",
			null,
			outside
				? texts.outside
				: manages
					? savedChoice(texts.roleOf(person.login), ROLES, person.role, change)
					: texts.roles[/** @type {Role} */ (person.role)],
		),
		el(
			"td",
			{class: "act"},
			(manages || own) &&
				el(
					"button",
					{type: "button", click: () => remove(person, scene)},
					own ? texts.leave : texts.remove,
				),
		),
	);
}

/** @param {Scene} scene */
function add({again}) {
	const [login, found] = personField("login");
	const roles = ROLES.map(([value]) =>
		el(
			"label",
			null,
			el("input", {type: "radio", name: "role", value, checked: value === "member"}),
			texts.rolesWhy[value],
		),
	);
	return showDialog(
		texts.addTitle(org),
		[
			field(texts.login, login, found),
			el("fieldset", null, el("legend", null, texts.role), roles),
			el("p", {class: "quiet"}, texts.addWhy),
		],
		texts.add,
		() =>
			api(`orgs/${org}/memberships/${encodeURIComponent(login.value.trim())}`, {
				method: "PUT",
				body: {role: login.form?.querySelector("[name=role]:checked")?.getAttribute("value")},
			}),
		{errors: {"login.404": t.noSuchUser}},
	).then(again);
}

/** @param {boolean} manages */
function filters(manages) {
	return el(
		"div",
		{class: "filters"},
		!outside && searchField(part, texts.find),
		choice(texts.role, [["", texts.anyRole], ...ROLES, ...(manages ? OUTSIDE : [])], role, value => {
			const query = new URLSearchParams({
				...(part && value !== "outside" && {q: part}),
				...(value && {role: value}),
			});
			location.assign(`${location.pathname}?${query}`);
		}),
	);
}

organizationPage("people", members, ({data, last, next}, scene) => [
	scene.manages && el("button", {type: "button", class: "main", click: () => add(scene)}, texts.add),
	filters(scene.manages),
	data.length > 0
		? table(
				[[texts.person], [t.name], [texts.role], ["", "act"]],
				data.map((/** @type {Api.OrganizationMember} */ one) => row(one, scene)),
			)
		: el(
				"div",
				{class: "empty"},
				icon("find"),
				el("h2", null, outside ? texts.noOutsiders : texts.nobody(part)),
				el("a", {href: location.pathname}, t.dropFilter),
			),
	part === "" && pages(last),
	next &&
		el("nav", {class: "pages"}, el("a", {href: `?${new URLSearchParams({q: part, after: next})}`}, t.next)),
]);
