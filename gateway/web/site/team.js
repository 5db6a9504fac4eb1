// /orgs/ORG/teams/SLUG: the members of a team, and the repositories and packages that it has access to.
import {stateBadge} from "./account_state";
import {api, ApiError, autocompleteField, badge, changeDialog, dangerZone, el, field, fieldError, nullIfNotFound, savedChoice, sendChange, settingRow, showDialog, t, table, withAvatar} from "./core.js";
import {editedValues} from "./edits";
import {accessSection} from "./effective_access";
import {lookUp, refuseExisting} from "./grants";
import {allPages} from "./paging";
import {rolesSection} from "./pattern_roles";
import {numbered, org, organizationPage, pages, personField} from "./organization";
import {repositoryIn} from "./repository";
import {texts} from "../text/team";

/** @typedef {import("./organization.js").Scene} Scene */
/** @typedef {keyof typeof texts.roles} Role */
/** @typedef {Required<Api.TeamFull>} Team */

const slug = location.pathname.split("/")[4].toLowerCase();
const path = `orgs/${org}/teams/${slug}`;
const ROLES = /** @type {[Role, string][]} */ (Object.entries(texts.roles));
const PERMISSIONS = /** @type {[string, string][]} */ (Object.entries(texts.permissions));

/** The first page of members is included with the team. */
const load = async () => {
	const [{data: team}, later] = await Promise.all([
		api(`${path}?include=viewer,members,repositories,packages,package_roles`),
		new URLSearchParams(location.search).has("page") ? numbered(`${path}/members`, 100) : null,
	]);
	return {team, members: later?.data ?? team.members};
};

/**
 * A button that removes something from the team after confirmation.
 * @param {string} what @param {Team} team @param {string} address
 */
function removeButton(what, team, address) {
	const remove = () =>
		changeDialog(texts.removeTitle(what, team.name), null, texts.remove, {method: "DELETE", path: path + address});
	return el("button", {type: "button", click: remove}, texts.remove);
}

/** @param {Api.TeamMember} member @param {Team} team */
function memberRow(member, team) {
	const manages = team.viewer.actions.manage.allowed && !member.inherited,
		address = `/memberships/${encodeURIComponent(member.login)}`;
	const change = async (/** @type {string} */ role) => {
		const {data} = await sendChange(texts.roleOf(member.login), {method: "PUT", path: path + address, body: {role}});
		if (data.role !== role) throw new ApiError(texts.ownerMaintains, 0);
	};
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			null,
			withAvatar(
				member.login,
				member.type === "Bot"
					? el("span", {class: "name"}, member.login)
					: el("a", {class: "name", href: `/${member.login}`}, member.login),
			),
		),
		el("td", {class: "wide"}, member.name && el("span", {class: "about"}, el("bdi", null, member.name))),
		el(
			"td",
			null,
			manages
				? savedChoice(texts.roleOf(member.login), ROLES, member.role, change)
				: member.inherited
					? el("span", {class: "quiet"}, texts.inherited)
					: texts.roles[/** @type {Role} */ (member.role)],
			member.mapped && [" ", badge(t.byGroup, "", undefined, t.byGroupWhy)],
			stateBadge(member),
		),
		el("td", {class: "act"}, manages && removeButton(member.login, team, address)),
	);
}

/** @param {Api.RepositoryFull} repository @param {Team} team @param {Scene} scene */
function repositoryRow(repository, team, scene) {
	return el(
		"tr",
		null,
		el("td", null, el("a", {class: "name", href: `/orgs/${org}/repositories/${repository.name}`}, repository.name)),
		el(
			"td",
			{class: "wide"},
			repository.description && el("span", {class: "about brief"}, el("bdi", null, repository.description)),
		),
		el("td", null, texts.permission[/** @type {keyof typeof texts.permission} */ (repository.role_name)]),
		el(
			"td",
			{class: "act"},
			scene.manages && removeButton(repository.name, team, `/repos/${repository.full_name}`),
		),
	);
}

/** A package on which the team has a role. @param {Api.TeamPackage} grant */
function packageRow({package: one, role}) {
	return el(
		"tr",
		null,
		el(
			"td",
			null,
			el("a", {class: "name", href: new URL(one.html_url).pathname}, el("bdi", null, one.name)),
		),
		el(
			"td",
			{class: "wide"},
			one.description && el("span", {class: "about brief"}, el("bdi", null, one.description)),
		),
		el("td", null, texts.permission[/** @type {keyof typeof texts.permission} */ (role)]),
	);
}

/** Radio buttons for one of these. @param {string} legend @param {[string, string][]} choices */
function roleChoices(legend, choices) {
	return el(
		"fieldset",
		null,
		el("legend", null, legend),
		choices.map(([value, text], i) =>
			el("label", null, el("input", {type: "radio", name: "role", value, checked: i === 0}), text),
		),
	);
}

/** Adding a user from outside also makes them a member of the organization, so that needs consent. @param {Team} team @param {Scene} scene */
function addMember(team, {manages}) {
	const [login, found] = personField("login", `orgs/${org}/members`),
		role = roleChoices(
			texts.role,
			ROLES.map(([value]) => [value, texts.rolesWhy[value]]),
		),
		join = el("input", {type: "checkbox", id: "join"}),
		consent = el("div", {hidden: true}, el("label", null, join, texts.join(org)));
	login.addEventListener("input", () => Object.assign(join, {checked: false}));
	const add = async () => {
		const name = login.value.trim(),
			quoted = encodeURIComponent(name),
			robot = name.includes("+");
		if (manages && !robot && !join.checked && !(await api(`orgs/${org}/members/${quoted}`).catch(nullIfNotFound))) {
			await api(`users/${quoted}`);
			consent.hidden = false;
			throw fieldError("login", texts.outsider(name, org));
		}
		const address = `${path}/memberships/${quoted}`,
			wanted = role.querySelector(":checked").value;
		if (!team.members.some(one => one.inherited && one.login === name.toLowerCase()))
			refuseExisting("login", name, ROLES, (await lookUp(address))?.role, wanted);
		return api(address, {method: "PUT", body: {role: wanted}});
	};
	return showDialog(
		texts.addTitle(team.name),
		[
			el("div", {class: "field"}, el("label", {for: "login"}, texts.login), login, found),
			consent,
			role,
			el("p", {class: "quiet"}, texts.addWhy),
		],
		texts.add,
		add,
		{errors: {"login.404": t.noSuchUser}},
	);
}

function addRepository() {
	const role = roleChoices(texts.role, PERMISSIONS.filter(([value]) => value !== "triage" && value !== "maintain"));
	const [name, found] = autocompleteField({id: "repository", required: true}, async (words, read) => {
		const repositories = await read(`orgs/${org}/repos?per_page=8${words && `&q=${words}`}`);
		return repositories.map((/** @type {Api.Repository} */ one) => [one.name, one.description ?? ""]);
	});
	const add = async () => {
		const repository = await repositoryIn(name, org),
			permission = role.querySelector(":checked").value;
		const current = (await allPages(`repos/${repository}/teams?per_page=100`)).find(one => one.slug === slug);
		refuseExisting("repository", repository, PERMISSIONS, current?.permission, permission);
		return api(`${path}/repos/${repository}`, {method: "PUT", body: {permission}});
	};
	return showDialog(
		texts.addRepository,
		[el("div", {class: "field"}, el("label", {for: "repository"}, texts.repository), name, found), role],
		texts.save,
		add,
	);
}

/** @param {Team} team */
function change(team) {
	const name = el("input", {id: "name", required: true, maxlength: "100", value: team.name}),
		newSlug = el("input", {id: "slug", maxlength: "100", autocapitalize: "none", value: team.slug}),
		about = el("input", {id: "about", maxlength: "1000", value: team.description ?? ""});
	return showDialog(
		texts.changeTitle,
		[
			field(texts.name, name),
			field(texts.slug, newSlug, texts.slugWhy),
			field(texts.about, about),
		],
		texts.save,
		() => sendChange(texts.changeTitle, {method: "PATCH", path, body: editedValues({name, slug: newSlug, description: about})}),
	).then(({data}) => location.replace(`/orgs/${org}/teams/${data.slug}`));
}

/** @param {Team} team */
function remove(team) {
	return changeDialog(texts.deleteTitle(team.name), texts.deleteWhy, texts.deleteIt, {method: "DELETE", path})
		.then(() => location.assign(`/orgs/${org}/teams`));
}

/** @param {Team} team */
function aboutTeam(team) {
	return [
		team.description && el("p", {class: "lead"}, el("bdi", null, team.description)),
		(team.parent || team.privacy === "secret") &&
			el(
				"p",
				{class: "quiet"},
				team.privacy === "secret" && texts.secret,
				team.parent && [
					texts.below,
					el("a", {href: `/orgs/${org}/teams/${team.parent.slug}`}, el("bdi", null, team.parent.name)),
				],
			),
	];
}

organizationPage(
	"teams",
	load,
	({team, members}, scene) => {
		const manages = team.viewer.actions.manage.allowed,
			owns = scene.manages,
			{repositories, packages} = team;
		return [
			manages && [
				owns && el("a", {class: "button", href: `/organizations/${org}/settings/groups?team=${slug}`}, texts.groups),
				" ",
				el("button", {type: "button", click: () => change(team)}, texts.change),
				" ",
				el("button", {type: "button", class: "main", click: () => addMember(team, scene)}, texts.add),
			],
			aboutTeam(team),
			members.length > 0
				? table(
						[[texts.person], [""], [texts.role], ["", "act"]],
						members.map((/** @type {Api.TeamMember} */ one) => memberRow(one, team)),
					)
				: el("p", {class: "quiet"}, texts.noMembers),
			pages(Math.ceil(team.members_count / 100)),
			el(
				"section",
				{class: "part"},
				el("h2", null, texts.repositories),
				el("p", {class: "quiet"}, repositories.length > 0 ? texts.repositoriesWhy : texts.noRepositories),
				repositories.length > 0 &&
					table(
						[[texts.repository], [""], [texts.role], ["", "act"]],
						repositories.map((/** @type {Api.RepositoryFull} */ one) => repositoryRow(one, team, scene)),
					),
				owns &&
					el(
						"p",
						{class: "below"},
						el("button", {type: "button", click: addRepository}, texts.addRepository),
					),
			),
			rolesSection(team.package_roles, scene, {team: slug}),
			scene.reviews ? accessSection(org, {team: slug}) : el(
				"section",
				{class: "part"},
				el("h2", null, t.packages),
				el("p", {class: "quiet"}, packages.length > 0 ? texts.packagesWhy : texts.noPackages),
				packages.length > 0 && table([[t.name], [""], [texts.role]], packages.map(packageRow)),
			),
			manages &&
				dangerZone(
					settingRow(
						texts.deleteThis,
						texts.deleteWhy,
						el("button", {type: "button", class: "danger", click: () => remove(team)}, texts.delete),
					),
				),
		];
	},
	({team}) => team.name,
);
