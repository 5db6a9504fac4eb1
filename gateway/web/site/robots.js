// /organizations/ORG/settings/robots: lists an organization's robots. With ?robot=NAME, shows its tokens and roles.
import {ago, api, dangerZone, el, field, icon, savedChoice, settingRow, showDialog, t, table} from "./core.js";
import {allPages} from "./paging.js";
import {numbered, org, organizationPage, pages} from "./organization.js";
import {accessSection} from "./effective_access.js";
import {rolesSection} from "./pattern_roles.js";
import {tokenManager} from "./token.js";

const name = new URLSearchParams(location.search).get("robot");
const path = `orgs/${org}/robots`;
const own = `${path}/${encodeURIComponent(name ?? "")}`;

/** @param {Api.Robot} robot */
function packageCreationChoice(robot) {
	return savedChoice(
		texts.makesOf(robot.login),
		Object.entries(texts.makesChoices),
		String(robot.may_create_packages),
		value => api(`${path}/${robot.name}`, {method: "PATCH", body: {may_create_packages: value === "true"}}),
	);
}

/** @param {Api.Robot} robot */
function row(robot) {
	return el(
		"tr",
		{"data-row": true},
		el("td", null, el("a", {class: "name", href: `?robot=${robot.name}`}, robot.login)),
		el("td", {class: "wide"}, el("span", {class: "about"}, el("bdi", null, robot.description))),
		el("td", {"data-label": texts.makes}, packageCreationChoice(robot)),
		el("td", {class: "time"}, ago(robot.updated_at)),
	);
}

function add() {
	const login = el("input", {
			id: "name",
			required: true,
			maxlength: "39",
			autocapitalize: "none",
			autocomplete: "off",
		}),
		about = el("input", {id: "about", maxlength: "1000", autocomplete: "off"}),
		makes = el("input", {type: "checkbox"});
	return showDialog(
		texts.add,
		[
			field(texts.name, login, texts.nameWhy(org)),
			field(texts.about, about),
			el("label", null, makes, texts.mayMake),
		],
		texts.add,
		() =>
			api(path, {
				method: "POST",
				body: {
					name: login.value.trim(),
					description: about.value.trim(),
					may_create_packages: makes.checked,
				},
			}),
		{errors: {"name.already_exists": t.nameTaken}},
	).then(({data}) => location.assign(`?robot=${data.name}`));
}

/** @param {Api.Robot} robot */
function remove(robot) {
	return showDialog(
		texts.deleteTitle(robot.login),
		el("p", null, texts.deleteWhy),
		texts.deleteIt,
		() => api(own, {method: "DELETE"}),
		{danger: true},
	).then(() => location.assign(location.pathname));
}

if (name === null)
	organizationPage(
		"robots",
		() => numbered(path),
		({data, last}, {mayChange}) => [
			mayChange && el("button", {type: "button", class: "main", click: add}, texts.add),
			data.length > 0
				? table([[texts.robot], [""], [texts.makes], [t.changed, "time"]], data.map(row))
				: el(
						"div",
						{class: "empty"},
						icon("key"),
						el("h2", null, texts.none),
						el("p", null, texts.noneWhy),
					),
			pages(last),
		],
	);
else
	organizationPage(
		"robots",
		async () => {
			const found = await api(`${own}?include=tokens`);
			if (found.data.tokens.length === 100) found.data.tokens = await allPages(`${own}/tokens?per_page=100`);
			const roles = await allPages(`orgs/${org}/package-roles?per_page=100`);
			return {data: found.data, roles: roles.filter(one => one.robot === found.data.login)};
		},
		({data: robot, roles}, scene) => {
			const {mayChange} = scene;
			const holder = {path: `${own}/tokens`, login: robot.login, others: []};
			const [button, place, rows] = tokenManager(holder, robot.tokens, {empty: texts.noTokens});
			return [
				mayChange && button,
				robot.description && el("p", {class: "lead"}, el("bdi", null, robot.description)),
				place,
				el("fieldset", {class: "tidy", disabled: !mayChange}, rows),
				rolesSection(roles, scene, {robot: robot.login}),
				accessSection(org, {robot: robot.login}),
				mayChange &&
					dangerZone(
						settingRow(
							texts.deleteThis,
							texts.deleteWhy,
							el("button", {type: "button", class: "danger", click: () => remove(robot)}, texts.delete),
						),
					),
			];
		},
		({data: robot}) => robot.name,
	);
