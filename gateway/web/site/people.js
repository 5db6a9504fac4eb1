// /orgs/ORG/people: the members of an organization and their roles. Owners also see the outside collaborators
// and the invitations.
import {stateBadge} from "./account_state";
import {ago, api, badge, changeDialog, choice, command, confirmDialog, el, field, icon, list, notice, savedChoice, sendChange, session, showDialog, showInfo, splitList, t, table, withAvatar} from "./core.js";
import {lookUp, refuseExisting} from "./grants";
import {
	loadOrganization, numbered, org, organizationPage, pages, personField, searchField, teamField, teamSlug,
} from "./organization";
import {texts} from "../text/people";

/** @typedef {import("./organization.js").Scene} Scene */
/** @typedef {keyof typeof texts.roles} Role */

const asked = new URLSearchParams(location.search);
const part = asked.get("q") ?? "",
	role = asked.get("role") ?? "";
const outside = role === "outside",
	invited = role === "invited";
const ROLES = /** @type {[Role, string][]} */ (Object.entries(texts.roles));

const OUTSIDE = /** @type {[string, string][]} */ ([
	["outside", texts.outsiders],
	["invited", texts.invitations],
]);

const members = async () => {
	if (invited) return numbered(`orgs/${org}/invitations`);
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

/** Says that the robot tokens which a person created keep working. @param {string} login */
async function robotTokenNotice(login) {
	const query = `creator=${login}`,
		found = await api(`orgs/${org}/delegations?${query}&kind=robot_token&per_page=1`).catch(() => null),
		link = el("a", {href: `/organizations/${org}/settings/delegations?${query}`, target: "_blank"}, texts.reviewTokens);
	if (found?.data.length === 0) return null;
	return notice("warning", found ? texts.robotTokens(login, found.last) : texts.anyRobotTokens(login), " ", link);
}

/** @param {Api.OrganizationMember} person @param {Scene} scene */
async function remove(person, {mine, manages}) {
	const own = person.login === mine;
	return changeDialog(
		own ? texts.leaveTitle(org) : texts.removeTitle(person.login, org),
		[person.mapped && el("p", null, t.byGroupWhy), manages && (await robotTokenNotice(person.login))],
		own ? texts.leave : texts.remove,
		{method: "DELETE", path: `orgs/${org}/${outside ? "outside_collaborators" : "members"}/${person.login}`},
	).then(() => own && location.assign("/"));
}

/** @param {Api.OrganizationMember} person @param {Scene} scene */
function row(person, scene) {
	const manages = scene.manages,
		own = person.login === scene.mine;
	const change = (/** @type {string} */ value) =>
		sendChange(texts.roleOf(person.login), {method: "PUT", path: `orgs/${org}/memberships/${person.login}`, body: {role: value}});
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
			person.mapped && [" ", badge(t.byGroup, "", undefined, t.byGroupWhy)],
			stateBadge(person),
		),
		el(
			"td",
			{class: "act"},
			scene.reviews &&
				[el("a", {href: `/organizations/${org}/settings/access?user=${person.login}`}, t.accountPages.access), " "],
			(manages || own) &&
				el(
					"button",
					{type: "button", click: () => remove(person, scene)},
					own ? texts.leave : texts.remove,
				),
		),
	);
}

function roleChoice() {
	const roles = ROLES.map(([value]) =>
		el(
			"label",
			null,
			el("input", {type: "radio", name: "role", value, checked: value === "member"}),
			texts.rolesWhy[value],
		),
	);
	return el("fieldset", null, el("legend", null, texts.role), roles);
}

function accessNotice() {
	const roles = el("a", {href: `/organizations/${org}/settings/roles`, target: "_blank"}, texts.packageRoles);
	return notice("", texts.access, " ", roles);
}

/** Resolves to true if the site allows invitations. Otherwise it says so, and lets a site admin turn them on. */
async function ensureInvitations() {
	const {actions} = (await loadOrganization().catch(() => null))?.viewer ?? {};
	// The form reports any other obstacle.
	if (!actions?.manage.allowed || actions.invite?.allowed !== false) return true;
	if (!(await session).user?.site_admin) return showInfo(texts.off, el("p", null, texts.askAdmin));
	return showDialog(texts.off, el("p", null, texts.turnOnWhy), texts.turnOn, async () => {
		const {admin} = await import("./admin.js");
		await admin("admin/sign-in-policy", {method: "PATCH", body: {owner_invitations: true}});
		actions.invite.allowed = true;
		return true;
	});
}

async function invite() {
	if (!(await ensureInvitations())) return;
	const email = el("input", {id: "email", type: "email", maxlength: "254"}),
		[teams, found] = teamField("teams"),
		roles = roleChoice();
	const create = async () => {
		// A name can contain separators, so text is split only if it names no team.
		const parts = (await teamSlug(teams.value)).split(/[,，、]/);
		const slugs = (await Promise.all(parts.map(one => teamSlug(one)))).flatMap(splitList);
		const ids = slugs.map(async slug => (await api(`orgs/${org}/teams/${encodeURIComponent(slug)}`)).data.id);
		const owner = roles.querySelector(":checked").value === "admin";
		const body = {email: email.value.trim(), role: owner ? "admin" : "direct_member", team_ids: await Promise.all(ids)};
		return api(`orgs/${org}/invitations`, {method: "POST", body});
	};
	const content = [field(texts.email, email, texts.emailWhy), field(texts.teams, teams, found, texts.teamsWhy), roles];
	const {data} = await showDialog(texts.inviteTitle(org), [content, accessNotice()], texts.createLink, create, {errors: {"teams.404": texts.noSuchTeam}});
	await showInfo(texts.inviteTitle(org), el("div", null, el("p", null, texts.linkWhy), command(`${location.origin}/join#${data.invitation_token}`)));
}

/** @param {Api.Invitation[]} invitations @param {Scene} scene */
function invitationTable(invitations, {manages}) {
	if (invitations.length === 0) return el("div", {class: "empty"}, el("h2", null, texts.noInvitations));
	const revoke = (/** @type {number} */ id) =>
		confirmDialog(texts.revokeTitle, texts.revokeWhy, texts.revoke, () => api(`orgs/${org}/invitations/${id}`, {method: "DELETE"}));
	return table(
		[[texts.email], [texts.role], [texts.teams], [texts.inviter], [texts.expires, "time"], ["", "act"]],
		invitations.map(one =>
			el(
				"tr",
				null,
				el("td", {class: "wide"}, el("bdi", null, one.email ?? `#${one.id}`), one.failed_reason && [" ", badge(texts.disabled, "warning")]),
				el("td", null, texts.roles[one.role === "admin" ? "admin" : "member"]),
				el("td", null, (one.team_names ?? one.teams).join(", ")),
				el("td", {"data-label": texts.inviter}, one.inviter.login),
				el("td", {class: "time", "data-label": texts.expires}, ago(one.expires_at)),
				el("td", {class: "act"}, manages && el("button", {type: "button", click: () => revoke(one.id)}, texts.revoke)),
			),
		),
	);
}

function add() {
	const [login, found] = personField("login"),
		roles = roleChoice();
	const inviteInstead = () => {
		login.closest("dialog")?.close();
		invite();
	};
	const alternative = el("p", null, el("button", {type: "button", class: "wraps", click: inviteInstead}, texts.inviteInstead));
	const send = async () => {
		const name = login.value.trim(),
			path = `orgs/${org}/memberships/${encodeURIComponent(name)}`,
			wanted = roles.querySelector(":checked").value;
		refuseExisting("login", name, ROLES, (await lookUp(path))?.role, wanted);
		return api(path, {method: "PUT", body: {role: wanted}});
	};
	return showDialog(
		texts.addTitle(org),
		[field(texts.login, login, found), roles, el("p", {class: "quiet"}, texts.addWhy), accessNotice(), alternative],
		texts.add,
		send,
		{errors: {"login.404": name => `${t.noSuchUser(name)} ${texts.inviteHint}`}},
	);
}

/** The address #invite opens its dialog. */
function inviteButton() {
	if (location.hash === "#invite") {
		history.replaceState(null, "", location.pathname);
		invite();
	}
	return el("button", {type: "button", click: invite}, texts.invite);
}

/** @param {boolean} manages */
function filters(manages) {
	return el(
		"div",
		{class: "filters"},
		!outside && !invited && searchField(part, texts.find),
		choice(texts.role, [["", texts.anyRole], ...ROLES, ...(manages ? OUTSIDE : [])], role, value => {
			const query = new URLSearchParams({
				...(part && value !== "outside" && value !== "invited" && {q: part}),
				...(value && {role: value}),
			});
			location.assign(`${location.pathname}?${query}`);
		}),
	);
}

organizationPage("people", members, ({data, last, next}, scene) => [
	scene.manages && [
		inviteButton(),
		" ",
		el("button", {type: "button", class: "main", click: add}, texts.add),
	],
	filters(scene.manages),
	invited && invitationTable(data, scene),
	!invited && data.length > 0
		? table(
				[[texts.person], [t.fullName], [texts.role], ["", "act"]],
				data.map((/** @type {Api.OrganizationMember} */ one) => row(one, scene)),
			)
		: !invited && el(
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
