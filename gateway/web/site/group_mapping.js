// The list of group mappings, shared by the pages of an organization and of the site.
import {ago, changeDialog, choice, confirmDialog, count, el, field, icon, providersOf, session, showDialog, t, table} from "./core.js";
import {pages, teamField, teamSlug} from "./organization";
import {texts} from "../text/group_mapping";

/**
 * Where the mappings are and how to change them. `org` is null for the site.
 * @typedef {{org: string | null, call: typeof import("./core.js").api, mayChange: boolean}} Place
 */

/** The team to which the URL limits the list. */
export const onlyTeam = new URLSearchParams(location.search).get("team") ?? "";

/** @param {Place} place */
const pathOf = ({org}) => `${org === null ? "admin" : `orgs/${org}`}/group-mappings`;

/** @param {Place} place */
async function addMapping(place) {
	/** @type {[string, string][]} */
	const roles = place.org === null
		? [["site_admin", texts.roles.site_admin], ["auditor", texts.roles.auditor]]
		: [["member", texts.roles.member], ["maintainer", texts.maintainerOfTeam], ["admin", texts.ownerOfAll]];
	const issuers = providersOf((await session).sign_in),
		issuer = el("input", {id: "issuer", required: true, list: "issuers", spellcheck: "false", value: issuers[0]?.issuer}),
		known = el("datalist", {id: "issuers"}, issuers.map(one => el("option", {value: one.issuer}))),
		group = el("input", {id: "group", required: true, maxlength: "1024", spellcheck: "false", autocomplete: "off", autofocus: true}),
		[team, found] = teamField("team"),
		role = Object.assign(choice(texts.role, roles, roles[0][0], () => null), {id: "role"});
	team.value = onlyTeam;
	const target = async () => (place.org === null ? {} : {team: (await teamSlug(team.value)) || null});
	await showDialog(
		texts.add,
		[
			field(texts.issuer, issuer, known),
			field(texts.group, group, texts.groupHint),
			place.org === null ? el("p", null, texts.adminWarning) : field(texts.teamOptional, team, found),
			field(texts.role, role),
		],
		t.save,
		async () => {
			const body = {issuer: issuer.value.trim(), group: group.value.trim(), role: role.value, ...(await target())};
			return place.call(pathOf(place), {method: "POST", body});
		},
	);
}

/** @param {Api.GroupMapping} mapping @param {Place} place */
function mappingRow({id, issuer, group, team, team_name, role, users_count}, place) {
	const remove = () =>
		changeDialog(texts.removeTitle(group), null, t.remove, {method: "DELETE", path: `${pathOf(place)}/${id}`}, {call: place.call});
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "wide"}, el("span", {class: "name"}, el("bdi", null, group)), el("span", {class: "about"}, issuer)),
		el("td", null, texts.roles[role], team && [" · ", el("a", {href: `/orgs/${place.org}/teams/${team}`}, team_name ?? team)]),
		el("td", {"data-label": texts.users}, count(users_count)),
		el("td", {class: "act"}, place.mayChange && el("button", {type: "button", click: remove}, t.remove)),
	);
}

/**
 * Returns the page's action, followed by its content.
 * @param {{data: Api.GroupMapping[], last: number}} found @param {Place} place @returns {any[]}
 */
export function drawMappings({data, last}, place) {
	return [
		place.mayChange && el("button", {type: "button", class: "main", click: () => addMapping(place)}, texts.add),
		el("p", {class: "quiet"}, place.org === null ? texts.aboutSite : texts.about),
		onlyTeam !== "" && el("p", null, texts.onlyTeam(data[0]?.team_name ?? onlyTeam), " ",
			el("a", {href: location.pathname}, t.dropFilter)),
		data.length > 0
			? table([texts.group, texts.role, texts.users, ["", "act"]], data.map(one => mappingRow(one, place)))
			: el("div", {class: "empty"}, icon("people"), el("h2", null, texts.none)),
		pages(last),
	];
}

/** @param {Api.DormantGrant} grant @param {Place} place */
function dormantRow(grant, {org, call, mayChange}) {
	const holder = grant.actions_repository ?? grant.login,
		kind = grant.team ? "team" : grant.package ? "package" : "repository",
		role = `${texts.kinds[kind]} ${grant.team_name ?? grant[kind]} · ${texts.grantRoles[grant.role]}`,
		send = () => call(`orgs/${org}/dormant-grants/${grant.id}`, {method: "DELETE"}),
		remove = () => confirmDialog(texts.removeDormant(holder), role, t.remove, send);
	return el(
		"tr",
		{"data-row": true},
		el("td", null, holder),
		el("td", {class: "wide"}, role),
		el("td", {"data-label": texts.expires}, ago(grant.expires_at)),
		el("td", {class: "act"}, mayChange && el("button", {type: "button", click: remove}, t.remove)),
	);
}

/** @param {{data: Api.DormantGrant[], last: number}} found @param {Place} place */
export function drawDormant({data, last}, place) {
	return [
		el("h2", null, texts.dormant),
		el("p", {class: "quiet"}, texts.aboutDormant),
		table([texts.user, texts.role, texts.expires, ["", "act"]], data.map(one => dormantRow(one, place))),
		last > 1 && el("p", null, texts.moreDormant, el("code", null, `packhouse group dormant ${place.org}`)),
	];
}
