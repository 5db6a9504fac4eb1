// The roles of teams and robots on all packages that match a pattern, for the pages of roles, teams and robots.
import {api, changeDialog, el, field, icon, savedChoice, sendChange, showDialog, showToast, t, table} from "./core.js";
import {refuseExisting} from "./grants";
import {org, teamField, teamSlug} from "./organization";
import {allPages} from "./paging";
import {texts} from "../text/pattern_roles";

/** @typedef {import("./organization.js").Scene} Scene */
/** @typedef {{team?: string, robot?: string}} Grantee */

const path = `orgs/${org}/package-roles`;

/** @param {Api.PatternRole} one @param {Scene} scene */
function row({id, team, team_name, robot, role, pattern}, {manages}) {
	const grantee = robot ?? `${org}/${team_name ?? team}`,
		label = texts.roleOf(grantee, pattern);
	const change = (/** @type {string} */ wanted) =>
		sendChange(label, {method: "POST", path, body: {team, robot, pattern, role: wanted}});
	const remove = () => changeDialog(texts.removeTitle, label, t.remove, {method: "DELETE", path: `${path}/${id}`});
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "wide"},
			team ? el("a", {class: "name", href: `/orgs/${org}/teams/${team}`}, el("bdi", null, grantee)) : grantee),
		el("td", {class: "wraps", "data-label": texts.packages}, pattern === "*" ? texts.all : el("code", null, pattern),
			pattern.startsWith(`${org}/`) && el("span", {class: "about"}, texts.repeats(`${org}/${pattern}`))),
		el("td", {"data-label": texts.role},
			manages ? savedChoice(label, Object.entries(texts.roles), role, change) : texts.roles[role]),
		el("td", null, manages && el("button", {type: "button", click: remove, "aria-label": `${t.remove}: ${label}`}, t.remove)),
	);
}

/** @param {Grantee} [grantee] */
function add(grantee) {
	const [team, suggestions] = teamField("team"),
		plain = {autocapitalize: "none", autocomplete: "off"},
		robot = el("input", {id: "robot", maxlength: "295", placeholder: `${org}+ci`, ...plain}),
		pattern = el("input", {id: "pattern", required: true, maxlength: "255", value: "*", ...plain}),
		role = el("select", {id: "role"}, Object.entries(texts.roles).map(([value, name]) => el("option", {value}, name)));
	const body = async () => ({
		team: (await teamSlug(team.value)) || null,
		robot: robot.value.trim() || null,
		pattern: pattern.value.trim(),
		role: role.value,
		...grantee,
	});
	const send = async () => {
		const wanted = await body(),
			name = (wanted.team ?? wanted.robot ?? "").toLowerCase();
		const current = (await allPages(`${path}?per_page=100`))
			.find(one => (wanted.team ? one.team : one.robot) === name && one.pattern === wanted.pattern);
		refuseExisting("pattern", name, Object.entries(texts.roles), current?.role, wanted.role);
		return api(path, {method: "POST", body: wanted});
	};
	return showDialog(
		texts.add,
		[
			!grantee && field(texts.team, team, suggestions),
			!grantee && field(texts.robot, robot, texts.robotHint),
			field(texts.packages, pattern, texts.patternHint),
			field(texts.role, role, texts.roleHint),
		],
		texts.add,
		send,
	);
}

/** @param {Api.PatternRole} role */
async function showMatches({team, robot, pattern}) {
	if (pattern === "*") return;
	const {matchText, storedPatterns} = await import("./patterns.js");
	const [found] = await storedPatterns(`orgs/${org}`, "role", team ?? robot ?? "", pattern);
	if (found) showToast(matchText(found));
}

/**
 * Returns the button that adds a role, and the list.
 * @param {Api.PatternRole[]} roles @param {Scene} scene @param {Grantee} [grantee]
 */
export function drawRoles(roles, scene, grantee) {
	const click = () => add(grantee).then(({data}) => showMatches(data));
	const empty = grantee
		? el("p", {class: "quiet"}, texts.noneHint)
		: el("div", {class: "empty"}, icon("people"), el("h2", null, texts.none), el("p", null, texts.noneHint));
	return [
		scene.manages && el("button", {type: "button", class: !grantee && "main", click}, texts.add),
		roles.length > 0 ? table([texts.grantee, texts.packages, texts.role, ""], roles.map(one => row(one, scene))) : empty,
	];
}

/** The part of a team's or robot's page. @param {Api.PatternRole[]} roles @param {Scene} scene @param {Grantee} grantee */
export function rolesSection(roles, scene, grantee) {
	const [button, list] = drawRoles(roles, scene, grantee);
	if (!button && roles.length === 0) return null;
	return el("section", {class: "part"}, el("h2", null, texts.title), list, el("p", {class: "below"}, button));
}
