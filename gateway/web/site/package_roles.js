// /organizations/ORG/settings/roles: the roles of teams and robots on all packages that match a pattern.
import {api, confirmDialog, el, field, icon, savedChoice, showDialog, t, table} from "./core.js";
import {numbered, org, organizationPage, pages, teamField, teamSlug} from "./organization.js";

const path = `orgs/${org}/package-roles`;

/** @param {Api.PatternRole} one @param {import("./organization.js").Scene} scene */
function row({id, team, team_name, robot, role, pattern}, {mayChange, again}) {
	const grantee = robot ?? `${org}/${team_name ?? team}`,
		label = texts.roleOf(grantee, pattern);
	const change = (/** @type {string} */ wanted) => api(path, {method: "POST", body: {team, robot, pattern, role: wanted}});
	const remove = () =>
		confirmDialog(texts.removeTitle, label, t.remove, () => api(`${path}/${id}`, {method: "DELETE"})).then(again);
	return el(
		"tr",
		{"data-row": true},
		el("td", null, team ? el("a", {class: "name", href: `/orgs/${org}/teams/${team}`}, el("bdi", null, grantee)) : grantee),
		el("td", {class: "wide", "data-label": texts.packages}, pattern === "*" ? texts.all : el("code", null, pattern),
			pattern.startsWith(`${org}/`) && el("span", {class: "about"}, texts.repeats(`${org}/${pattern}`))),
		el("td", {"data-label": texts.role}, savedChoice(label, Object.entries(texts.roles), role, change)),
		el("td", null, mayChange && el("button", {type: "button", click: remove, "aria-label": `${t.remove}: ${label}`}, t.remove)),
	);
}

function add() {
	const [team, suggestions] = teamField("team"),
		plain = {autocapitalize: "none", autocomplete: "off"},
		robot = el("input", {id: "robot", maxlength: "79", placeholder: `${org}+ci`, ...plain}),
		pattern = el("input", {id: "pattern", required: true, maxlength: "255", value: "*", ...plain}),
		role = el("select", {id: "role"}, Object.entries(texts.roles).map(([value, name]) => el("option", {value}, name)));
	const body = async () => ({
		team: (await teamSlug(team.value)) || null,
		robot: robot.value.trim() || null,
		pattern: pattern.value.trim(),
		role: role.value,
	});
	return showDialog(
		texts.add,
		[
			field(texts.team, team, suggestions),
			field(texts.robot, robot, texts.robotHint),
			field(texts.packages, pattern, texts.patternHint),
			field(texts.role, role, texts.roleHint),
		],
		texts.add,
		async () => api(path, {method: "POST", body: await body()}),
	);
}

organizationPage(
	"roles",
	() => numbered(path),
	({data, last}, scene) => [
		scene.mayChange && el("button", {type: "button", class: "main", click: () => add().then(scene.again)}, texts.add),
		data.length > 0
			? table(
					[[texts.grantee], [texts.packages], [texts.role], [""]],
					data.map((/** @type {Api.PatternRole} */ one) => row(one, scene)),
				)
			: el("div", {class: "empty"}, icon("people"), el("h2", null, texts.none), el("p", null, texts.noneHint)),
		pages(last),
	],
);
