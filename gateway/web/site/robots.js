// /organizations/ORG/settings/robots: lists an organization's robots. With ?robot=NAME, shows its tokens and roles.
import {
	ago, api, card, changeDialog, dangerZone, el, errorFromResponse, field, icon, keep, nullIfNotFound, savedChoice,
	sendChange, settingRow, showDialog, t, table,
} from "./core.js";
import {allPages} from "./paging";
import {numbered, org, organizationPage, pages} from "./organization";
import {accessSection} from "./effective_access";
import {rolesSection} from "./pattern_roles";
import {radioGroup, revealToken, tokenManager, tokenRequestOf} from "./token";
import {texts} from "../text/robots";

const name = new URLSearchParams(location.search).get("robot");
const path = `orgs/${org}/robots`;
const own = `${path}/${encodeURIComponent(name ?? "")}`;
/** What the token of a new robot with each role allows. @type {Record<string, string>} */
const TOKEN_RIGHTS = {read: "pull", write: "push", admin: "delete", none: "push"};

/** @param {Api.Robot} robot */
function packageCreationChoice(robot) {
	const choices = savedChoice(
		texts.makesOf(robot.login),
		Object.entries(texts.makesChoices),
		String(robot.may_create_packages),
		value => sendChange(texts.makes, {method: "PATCH", path: own, body: {may_create_packages: value === "true"}}),
	);
	return card(t.settings, settingRow(texts.makes, texts.makesWhy, choices));
}

/** @param {Api.Robot["access"]} access */
function describeRoles({roles, teams, package_count, package_role, repository_count, repository_role}) {
	const lines = [
		...roles.map(({role, pattern}) => [
			texts.roleOn(texts.roleNames[role], pattern),
			pattern.startsWith(`${org}/`) && el("span", {class: "about"}, texts.matchesOnly(`${org}/${pattern}`)),
		]),
		...teams.map(texts.inTeam),
		package_role && texts.packageGrants(texts.roleNames[package_role], package_count),
		repository_role && texts.repositoryGrants(texts.roleNames[repository_role], repository_count),
	].filter(Boolean);
	return lines.length > 0 ? lines.map(line => el("div", null, line)) : texts.noRoles;
}

/** @param {Api.Robot["access"]} access */
function describeTokens({token_scopes, tokens_expire_at}) {
	if (token_scopes.length === 0) return texts.noValidToken;
	const expiry = tokens_expire_at && el("span", {class: "about"}, texts.expires, ago(tokens_expire_at));
	return [texts.tokensAllow(token_scopes.map(scope => texts.scopeActions[scope])), expiry];
}

/** @param {Api.Robot} robot */
function describeCreation({may_create_packages, access}) {
	if (access.creates.length === 0) return texts.no;
	if (!access.token_scopes.includes("write:packages")) return texts.needsPushToken;
	return may_create_packages ? texts.yes : texts.throughRole(access.creates.join(", "));
}

/** @param {Api.Robot} robot */
function row(robot) {
	const {name, login, description, access} = robot;
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wraps"},
			el("a", {class: "name", href: `?robot=${name}`}, login),
			description && el("span", {class: "about brief"}, el("bdi", null, description)),
		),
		el("td", {class: "wraps", "data-label": texts.roles}, describeRoles(access)),
		el("td", {class: "wraps", "data-label": t.tokens}, describeTokens(access)),
		el("td", {class: "wraps", "data-label": texts.makes}, describeCreation(robot)),
		el("td", {class: "time", "data-label": t.use}, access.last_used_at ? ago(access.last_used_at) : t.never),
	);
}

/**
 * Creates a robot with its role and token, and returns the token if there is one. The role is tried first, so that a
 * refused pattern changes nothing. After a later failure the robot is deleted, so that the form can be submitted again.
 * If the network also prevents that, the next submission deletes it first.
 * @param {FormData} form @param {{name?: string}} unfinished the robot that this dialog may have left behind
 */
async function createRobot(form, unfinished) {
	const undo = async () => {
		if (unfinished.name) await api(`${path}/${encodeURIComponent(unfinished.name)}`, {method: "DELETE"}).catch(nullIfNotFound);
		delete unfinished.name;
	};
	/** @param {string} to @param {object} body */
	const post = async (to, body) => (await api(to, {method: "POST", body})).data;
	const [name, description, role, pattern, ends] = ["name", "about", "role", "pattern", "ends"]
		.map(key => String(form.get(key)).trim());
	const requests = [
		{method: "POST", path, body: {name, description, may_create_packages: form.has("makes")}},
		{method: "POST", path: `orgs/${org}/package-roles`, body: {robot: `${org}+${name}`, role, pattern}},
	];
	await undo();
	// This also proves that the name is free, so undo() never deletes an older robot.
	const {results} = await post("dry-runs", {requests: requests.slice(0, role === "none" ? 1 : 2)});
	for (const [at, {status, error}] of results.entries())
		if (status === 422 || (at === 0 && status >= 400)) throw await errorFromResponse(new Response(null, {status}), error);
	try {
		unfinished.name = name;
		const robot = await post(path, requests[0].body).catch(error => {
			if (error.status >= 400 && error.status < 500) delete unfinished.name;
			throw error;
		});
		if (role !== "none") await post(requests[1].path, {...requests[1].body, robot: robot.login});
		if (ends === "none") return null;
		form.set("note", robot.login);
		form.set("may", role === "read" && form.has("makes") ? "push" : TOKEN_RIGHTS[role]);
		const {token, note} = await post(`${path}/${robot.name}/tokens`, tokenRequestOf(form));
		return revealToken(token, robot.login, note);
	} catch (error) {
		await undo().catch(() => null);
		throw error;
	}
}

async function add() {
	/** @param {string} id @param {Record<string, any>} more */
	const input = (id, more) => el("input", {id, name: id, autocapitalize: "none", autocomplete: "off", ...more});
	const login = input("name", {required: true, maxlength: "39"});
	const pattern = input("pattern", {required: true, maxlength: "255", value: "*"});
	const warning = el("div", {role: "status"});
	pattern.addEventListener("input", () => {
		const text = pattern.value.trim().toLowerCase();
		warning.textContent = text.startsWith(`${org}/`) ? texts.matchesOnly(`${org}/${text}`) : "";
	});
	const lifetimes = [["90", t.days(90)], ["365", t.oneYear], ["never", t.endNever], ["none", texts.noToken]]
		.map(([value, text]) => el("option", {value}, text));
	const content = [
		field(texts.name, login, texts.nameWhy(org)),
		field(texts.about, input("about", {maxlength: "1000"})),
		radioGroup(texts.role, "role", Object.entries(texts.roleChoices), "read"),
		field(texts.packages, pattern, texts.packagesWhy),
		warning,
		el("label", null, el("input", {type: "checkbox", name: "makes"}), texts.mayMake),
		field(texts.expiry, el("select", {id: "ends", name: "ends"}, lifetimes)),
	];
	const unfinished = {};
	const token = await showDialog(texts.add, content, texts.create, () => createRobot(new FormData(login.form), unfinished), {
		errors: {"name.already_exists": texts.exists},
	});
	if (token) document.getElementById("secrets")?.prepend(token);
}

/** @param {Api.Robot} robot */
function remove(robot) {
	return changeDialog(texts.deleteTitle(robot.login), texts.deleteWhy, texts.deleteIt, {method: "DELETE", path: own})
		.then(() => location.assign(location.pathname));
}

if (name === null)
	organizationPage(
		"robots",
		() => numbered(path),
		({data, last}, {mayChange}) => [
			mayChange && el("button", {type: "button", class: "main", click: add}, texts.add),
			keep("secrets", el("div")),
			data.length > 0
				? table([[texts.robot], [texts.roles], [t.tokens], [texts.makes], [t.use, "time"]], data.map(row))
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
				el("fieldset", {class: "part", disabled: !mayChange}, packageCreationChoice(robot)),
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
