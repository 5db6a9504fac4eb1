// The access sections of a package's settings: users, teams, Actions, Codespaces and the access check.
import {
	api, autocompleteField, changeDialog, choice, el, fieldError, fill, nullIfNotFound, onSubmit, savedChoice,
	sendChange, showInfo, t,
} from "./core.js";
import {refuseExisting} from "./grants";
import {allPages} from "./paging";
import {reasonText} from "./reason";
import {repositoryIn} from "./repository";
import {about, button, owner, path, repositoryFinder, saved} from "./settings";
import {s} from "../text/settings";

const ROLES = ["read", "write", "admin"].map(role => /** @type {[string, string]} */ ([role, s.roles[role]]));

/** @typedef {{name: string, note?: any, role: string | null, path: string}} Grant `path`: below that of the package */

/** @param {string} where @param {string | null} role null: there is only one */
const grant = (where, role) => ({method: "PUT", path: `${path}/${where}`, ...(role !== null && {body: {role}})});

/** @param {string} field @param {string} where access/KIND/NAME @param {string | null} role */
async function addGrant(field, where, role) {
	const [, kind, ...rest] = where.split("/"),
		who = decodeURIComponent(rest.join("/"));
	const current = (await allPages(`${path}/access/${kind}?per_page=100`))
		.find(({user, team, repository}) => (user?.login ?? team?.slug ?? repository.full_name) === who);
	refuseExisting(field, who, ROLES, current && (current.role ?? "read"), role ?? "read");
	const change = grant(where, role);
	return api(change.path, change);
}

/** @param {Grant} grant */
function grantRow({name: who, note, role, path: where}) {
	const change = (/** @type {string} */ wanted) => sendChange(s.roleOf(who), grant(where, wanted));
	const remove = () => sendChange(`${s.removeFrom(who)}?`, {method: "DELETE", path: `${path}/${where}`}, {action: t.remove});
	return el(
		"li",
		null,
		el("span", {class: "name"}, el("bdi", null, who), note && el("span", {class: "about"}, note)),
		role !== null &&
			el(
				"span",
				null,
				savedChoice(s.roleOf(who), ROLES, role, change),
			),
		button(t.remove, () => remove().then(saved), {"aria-label": s.removeFrom(who)}),
	);
}

/**
 * A list of grants, and a form that adds one.
 * @param {Grant[]} grants @param {number} total @param {HTMLInputElement[]} found the field for a new one
 * @param {(text: string) => string | Promise<string>} pathOf @param {boolean} withRole
 */
function grantList(grants, total, [input, ...rest], pathOf, withRole) {
	const role = choice(s.role, ROLES, "read", () => undefined),
		wrong = el("p", {class: "wrong", role: "alert"}),
		submit = el("button", {type: "submit"}, s.add);
	const add = async () => addGrant(input.id, await pathOf(input.value.trim()), withRole ? role.value : null).then(saved);
	const unknown = (/** @type {string} */ text) =>
		input.id !== "grantee" ? t.noSuchRepository(text) : unknownGrantee(text);
	return [
		grants.length > 0 && el("ul", {class: "grants"}, grants.map(grantRow)),
		total > grants.length && el("p", {class: "quiet"}, t.andMore(total - grants.length)),
		onSubmit(el("form", {class: "line"}, input, rest, withRole && role, submit), wrong, add, {[`${input.id}.404`]: unknown}),
		wrong,
	];
}

/** A field that suggests users and, with `teams`, teams as ORG/TEAM. @param {string} id @param {boolean} teams */
function personFinder(id, teams) {
	const inside = about.owner.type === "Organization" && about.visibility !== "public",
		label = teams ? s.who : s.person;
	return autocompleteField({id, required: true, placeholder: label, "aria-label": label}, async (text, read) => {
		const [people, groups] = await Promise.all([
			read(`${inside ? `orgs/${owner}/members` : "users"}?per_page=8&q=${text}`),
			teams ? read(`orgs/${owner}/teams?per_page=8&q=${text}`) : [],
		]);
		return [
			...people
				.filter((/** @type {Api.Account} */ one) => one.type !== "Organization")
				.map((/** @type {Api.Account} */ one) => [one.login, one.name ?? ""]),
			...groups.map((/** @type {Api.Team} */ one) => [`${owner}/${one.slug}`, s.team(one.name)]),
		];
	});
}

/** @param {string} text */
function unknownGrantee(text) {
	if (text.includes("/")) return t.noSuchTeam(text);
	return text.startsWith("@") || about.owner.type !== "Organization" ? t.noSuchUser(text.replace(/^@/, "")) : s.noSuchGrantee(text);
}

/** Resolves ORG/TEAM, @USER, or a plain name that belongs to only one of the two. @param {string} text */
async function granteePath(text) {
	const [, organization, at, who] = /** @type {string[]} */ (/^(?:@?([^/]*)\/|(@))?(.*)$/.exec(text.toLowerCase()));
	if ((organization ?? owner) !== owner) throw fieldError("grantee", s.foreignTeam(owner));
	const encoded = encodeURIComponent(who);
	if (at || about.owner.type !== "Organization") return `access/${organization ? "teams" : "users"}/${encoded}`;
	// A package's admin who is not a member of the organization cannot list its teams.
	const teams = await api(`orgs/${owner}/teams?per_page=100&q=${encoded}`).catch(error => (error.status === 403 ? null : nullIfNotFound(error)));
	/** @type {Api.Team | undefined} */
	const team = teams?.data.find((/** @type {Api.Team} */ one) => [one.slug, one.name.toLowerCase()].includes(who));
	if (!team) return `access/${organization ? "teams" : "users"}/${encoded}`;
	if (!organization && (await api(`users/${encoded}`).catch(nullIfNotFound))?.data.type === "User")
		throw fieldError("grantee", s.ambiguousGrantee(`${owner}/${team.slug}`, who));
	return `access/teams/${team.slug}`;
}

function ownList() {
	const {people, teams, people_count: number, teams_count: more} = about.access,
		inOrganization = about.owner.type === "Organization";
	const grants = [
		...people.map((/** @type {Api.PackagePerson} */ one) => ({
			name: one.user.login,
			note: !one.effective && s.noEffect,
			role: one.role,
			path: `access/users/${one.user.login}`,
		})),
		...teams.map((/** @type {Api.PackageTeam} */ one) => ({
			name: `${owner}/${one.team.slug}`,
			note: s.team(one.team.name),
			role: one.role,
			path: `access/teams/${one.team.slug}`,
		})),
	];
	return [
		grants.length + about.access.roles_count === 0 &&
			el("p", {class: "quiet"}, inOrganization ? s.onlyOwners(owner) : s.onlyOwner(owner)),
		...grantList(
			grants,
			number + more,
			personFinder("grantee", inOrganization),
			granteePath,
			true,
		),
		el("p", {class: "quiet"}, s.rolesWhy),
	];
}

/** The organization's roles whose patterns match this package. Its owners change them on another page. */
function patternRoles() {
	const {roles, roles_count: total} = about.access;
	const row = (/** @type {Api.PatternRole} */ {team, team_name, robot, role, pattern}) =>
		el(
			"li",
			null,
			el("span", {class: "name"}, robot ?? `${owner}/${team_name ?? team}`,
				el("span", {class: "about"}, `${owner}/${pattern}`)),
			el("span", null, s.roles[role]),
		);
	return (
		total > 0 && [
			el("p", {class: "quiet"}, s.patternRoles(owner)),
			el("ul", {class: "grants"}, roles.map(row)),
			total > roles.length && el("p", {class: "quiet"}, t.andMore(total - roles.length)),
		]
	);
}

export function access() {
	const {inherits, repository} = about.access;
	/** @param {Event} event @param {boolean} inherit */
	const turn = (event, inherit) => {
		event.preventDefault(); // the old choice stays until it is changed
		changeDialog(
			inherit ? s.asIn(repository.full_name) : s.ownList,
			inherit && s.inheritWhy,
			t.save,
			{method: "PUT", path: `${path}/access/inherit`, body: {inherit}},
			{danger: false},
		).then(saved);
	};
	/** @param {boolean} inherit @param {string} text */
	const option = (inherit, text) =>
		el(
			"label",
			null,
			el("input", {
				type: "radio",
				name: "inherit",
				checked: inherits === inherit,
				click: (/** @type {Event} */ event) => inherit !== inherits && turn(event, inherit),
			}),
			text,
		);
	return [
		repository !== null &&
			el("div", {class: "line"}, option(true, s.asIn(repository.full_name)), option(false, s.ownList)),
		inherits ? el("p", {class: "quiet"}, s.asInWhy) : ownList(),
		patternRoles(),
	];
}

/** The access check, which shows a user's role on the package and the reasons for it. */
export function why() {
	const [input, found] = personFinder("explained", false),
		answer = el("div", {"aria-live": "polite"}),
		wrong = el("p", {class: "wrong", role: "alert"});
	const check = async () => {
		fill(answer);
		const {data} = await api(`${path}/access/explain?user=${encodeURIComponent(input.value.trim())}`);
		const others = data.reasons
			.map((/** @type {Api.PersonExplained["reasons"][0]} */ one) => `${one.role}: ${one.text}`)
			.filter((/** @type {string} */ text) => text !== data.explanation);
		fill(
			answer,
			el("p", null, el("strong", null, data.user.login), " – ", reasonText(data.explanation)),
			others.map((/** @type {string} */ text) => el("p", {class: "quiet"}, reasonText(text))),
		);
	};
	const form = el("form", {class: "line"}, input, found, el("button", {type: "submit"}, s.explain));
	const listAll = async () =>
		showInfo(t.accountPages.access, (await import("./effective_access.js")).accessList(`${path}/access/effective`));
	form.append(el("a", {class: "button", href: "#why", click: listAll}, s.everyone));
	return [el("p", {class: "quiet"}, s.whyWhat), onSubmit(form, wrong, check, {"explained.404": t.noSuchUser}), wrong, answer];
}

/** @param {"actions" | "codespaces"} kind */
function repositories(kind) {
	const grants = about.access[kind].map((/** @type {Api.PackageCodespace & Partial<Api.PackageActions>} */ {repository, role}) => ({
		name: repository.full_name,
		role: role ?? null,
		path: `access/${kind}/${repository.full_name}`,
	}));
	const finder = repositoryFinder(`${kind}-repository`);
	return [
		el("p", {class: "quiet"}, kind === "actions" ? s.actionsWhy : s.codespacesWhy),
		grantList(
			grants,
			about.access[`${kind}_count`],
			finder,
			async () => `access/${kind}/${await repositoryIn(finder[0], owner)}`,
			kind === "actions",
		),
	];
}

export function actions() {
	return repositories("actions");
}

export function codespaces() {
	return repositories("codespaces");
}
