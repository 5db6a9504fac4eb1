// Shared by the pages of an organization: heading, navigation tabs, numbered paging, and autocomplete fields for users
// and teams.
import {accountAddress, api, autocompleteField, avatar, badge, changeDialog, el, fill, icon, loadInto, masthead, notFoundPage, nullIfNotFound, page, redirectTo, savedChoice, sendChange, sideMenu, signInAddress, t, tabs, translate, untilChanged} from "./core.js";
import {allPages} from "./paging";
import {newLoginOf} from "./renamed";
import {texts} from "../text/organization";

const PLACES = {
	...texts.places,
	access: t.accountPages.access,
	delegations: t.accountPages.delegations,
	remotes: t.accountPages.remotes,
	retention: t.accountPages.retention,
};

/** @typedef {keyof typeof PLACES} Place */
/**
 * The context for drawing a page: the viewer's login, whether the registry accepts changes, and whether the viewer can
 * read what owners can and make changes as one.
 * @typedef {{mine: string, mayChange: boolean, reviews?: boolean, manages: boolean}} Scene
 */

const segments = location.pathname.split("/");
/** The organization's login, from the URL. */
export const org = decodeURIComponent(segments[segments.length > 2 ? 2 : 1]).toLowerCase();

/** @type {Record<Place, string>} */
const ADDRESSES = {
	overview: accountAddress(org),
	packages: `/orgs/${org}/packages`,
	repositories: `/orgs/${org}/repositories`,
	people: `/orgs/${org}/people`,
	teams: `/orgs/${org}/teams`,
	security: `/orgs/${org}/security`,
	general: `/organizations/${org}/settings/profile`,
	rules: `/organizations/${org}/settings/packages`,
	access: `/organizations/${org}/settings/access`,
	roles: `/organizations/${org}/settings/roles`,
	robots: `/organizations/${org}/settings/robots`,
	sso: `/organizations/${org}/settings/sso`,
	groups: `/organizations/${org}/settings/groups`,
	storage: `/organizations/${org}/settings/storage`,
	retention: `/organizations/${org}/settings/retention`,
	policy: `/organizations/${org}/settings/policy`,
	hooks: `/organizations/${org}/settings/hooks`,
	remotes: `/organizations/${org}/settings/remotes`,
	delegations: `/organizations/${org}/settings/delegations`,
	deleted: `/organizations/${org}/settings/deleted`,
	audit: `/organizations/${org}/settings/audit-log`,
};

/** The pages for owners, and the action that each requires. @type {Record<string, string>} */
const OWNERS = {
	general: "manage",
	rules: "manage",
	access: "manage",
	roles: "manage",
	robots: "manage",
	sso: "manage",
	groups: "manage",
	storage: "manage",
	retention: "manage",
	hooks: "manage",
	remotes: "manage",
	delegations: "manage",
	audit: "read_audit_log",
};

/** Loads the organization, with the viewer's role and allowed actions. Resolves to null if it does not exist. */
export const loadOrganization = untilChanged(() => api(`orgs/${org}?include=viewer`).then(({data}) => data, nullIfNotFound));

const viewer = async () => (await loadOrganization())?.viewer;

/** What follows the login in a heading: the mark of a cache, the display name and the description. @param {any} about */
export function identity({name, description, remote}) {
	return el(
		"div",
		{class: "identity"},
		remote && badge(texts.cacheOf(new URL(remote.url).host), "good", "download", remote.url),
		name && name !== org && el("bdi", null, el("strong", null, name)),
		description && el("bdi", {title: description}, description),
	);
}

/**
 * Is the viewer a member or an owner? The session has that information, except for site admins and for users in
 * 100 or more organizations.
 * @param {import("./core.js").Session} state
 */
export async function membershipOf({user, organizations, owned_organizations, sign_on_needed}) {
	const member = [...organizations, ...sign_on_needed].includes(org);
	if (member || !(user?.site_admin || organizations.length >= 100))
		return {member, owner: owned_organizations.includes(org)};
	const found = await viewer(),
		owner = found?.role === "admin" || found?.actions.manage.allowed === true;
	return {member: owner || (found?.role ?? null) !== null, owner};
}

/** @type {Partial<Record<Place, Parameters<typeof icon>[0]>>} The pages with a tab, and their icons. The rest are under Settings. */
const TABS = {overview: "info", packages: "box", repositories: "book", people: "people", teams: "layers", security: "shield"};

/** The pages under Settings, in groups. @type {[string, Place[]][]} */
const SETTINGS = [
	[t.menuGroups.account, ["general", "audit"]],
	[t.menuGroups.access, ["access", "roles", "robots", "sso", "groups", "delegations"]],
	[t.packages, ["rules", "policy", "storage", "retention", "deleted"]],
	[t.menuGroups.integrations, ["remotes", "hooks"]],
];

/** The name and tabs that begin every page of the organization. @param {boolean} owner @param {Place} here */
export function organizationHeader(owner, here) {
	const main = /** @type {Place[]} */ (Object.keys(TABS));
	const pending = el("div", {class: "identity", "aria-busy": "true"});
	loadOrganization()
		.catch(() => null)
		.then(about => (about ? pending.replaceWith(identity(about)) : pending.remove()));
	return masthead(
		[avatar(org, true), el("h1", null, org), pending],
		tabs(texts.placesOf, here in TABS ? here : "settings", [
			...main.map(place => /** @type {any} */ ([place, ADDRESSES[place], PLACES[place], TABS[place]])),
			["settings", ADDRESSES[owner ? "general" : "deleted"], t.settings, "settings"],
		]),
	);
}

/** The pages under Settings that the viewer can open. @param {boolean} owner @param {Place} here */
function settingsMenu(owner, here, member = true) {
	/** @param {Place[]} places @returns {[string, string][]} */
	const entries = places => places
		.filter(place => (place === "deleted" ? member : owner || !(place in OWNERS)))
		.map(place => [ADDRESSES[place], PLACES[place]]);
	return sideMenu(t.settings, ADDRESSES[here], SETTINGS.map(([heading, places]) => [heading, entries(places)]));
}

/**
 * Draws a page of the organization. `load` starts immediately, and its result is passed to `draw`, which returns
 * the page's main action (or null) followed by its content.
 * @param {Place} here @param {() => Promise<any>} load @param {(data: any, scene: Scene) => any[]} draw
 * @param {(data: any) => string} [nameOf] returns the name of the item, on a detail page below `here`
 */
export function organizationPage(here, load, draw, nameOf) {
	page(`${PLACES[here]} · ${org}`, async state => {
		if (state.user === null) return redirectTo(signInAddress());
		const mine = state.user.login,
			audits = state.user.auditor === true;
		/** @type {Promise<any> | null} */
		let begun = load();
		begun.catch(() => null);
		const {member, owner} = await membershipOf(state),
			absent = await begun?.then(
				() => false,
				error => error.status === 404,
			);
		const renamed = await newLoginOf(org, state);
		if (renamed) return redirectTo(segments.with(2, renamed).join("/") + location.search);
		// A site admin can manage every organization, but only in an elevated session.
		if (!member && (here in OWNERS || !audits) && state.user.elevation?.expires_at === null) return (await import("./admin.js")).elevationForm(state);
		if (!(member || audits) || absent) return notFoundPage();
		const mayChange = state.read_only === null && (here in OWNERS && audits ? owner : member);
		const action = el("div"),
			content = el("div"),
			name = el("bdi");
		const drawContent = () =>
			loadInto(content, async () => {
				const loading = begun ?? load();
				begun = null;
				const data = await loading;
				const reviews = owner || audits;
				const [first, ...rest] = draw(data, {mine, mayChange, reviews, manages: owner && mayChange});
				fill(action, first);
				if (nameOf) fill(name, nameOf(data));
				const locked = !owner && audits && ["general", "rules", "sso"].includes(here);
				return locked ? el("fieldset", {class: "tidy", disabled: true}, rest) : rest;
			});
		const why = here in OWNERS && !owner && !audits && !state.sign_on_needed.includes(org) && (await viewer())?.actions[OWNERS[here]];
		if (!why) await drawContent();
		else
			fill(
				content,
				el("div", {class: "empty"}, icon("lock"), el("h2", null, (await translate(why)) ?? why.reason)),
			);
		if (nameOf) document.title = `${name.textContent} · ${PLACES[here]} · ${org} · Packhouse`;
		const place = PLACES[here];
		const heading = el("h2", null, nameOf ? [el("a", {href: ADDRESSES[here]}, place), " / ", name] : place);
		const body = [el("div", {class: "title"}, heading, action), content];
		return [organizationHeader(owner || audits, here), !(here in TABS) && settingsMenu(owner || audits, here, member), body];
	});
}

/** @param {string} login @param {typeof api} call */
export function deleteOrganization(login, call) {
	const change = {method: "DELETE", path: `orgs/${login}`};
	return changeDialog(texts.deleteTitle(login), texts.deleteWhy, texts.delete, change, {name: login, call});
}

const asked = new URLSearchParams(location.search);

/** Loads the numbered page that the URL selects. @param {string} path @param {number} [rows] */
export function numbered(path, rows = 50) {
	return api(`${path}${path.includes("?") ? "&" : "?"}per_page=${rows}&page=${Number(asked.get("page")) || 1}`);
}

/** Links to the previous and the next page. @param {number} last */
export function pages(last) {
	const now = Number(asked.get("page")) || 1;
	const link = (/** @type {number} */ number, /** @type {string} */ text, /** @type {string} */ rel) => {
		const query = new URLSearchParams(location.search);
		query.set("page", String(number));
		return el("a", {rel, href: `?${query}`}, text);
	};
	if (now === 1 && last <= 1) return null;
	return el(
		"nav",
		{class: "pages", "aria-label": t.pages},
		now > 1 && link(now - 1, t.previous, "prev"),
		now < last && link(now + 1, t.next, "next"),
	);
}

/** The search field of a list. It puts its text into the URL. @param {string} part @param {string} label */
export function searchField(part, label) {
	return el(
		"form",
		{role: "search"},
		el("input", {
			type: "search",
			name: "q",
			value: part,
			maxlength: "128",
			placeholder: label,
			"aria-label": label,
		}),
	);
}

/** Converts the name of exactly one team to its slug. Other text is returned as it is. @param {string} text */
export async function teamSlug(text, owner = org) {
	const name = text.trim();
	if (name === "") return name;
	/** @type {Api.Team[]} */
	const teams = await allPages(`orgs/${owner}/teams?per_page=100&q=${encodeURIComponent(name)}`).catch(() => []);
	const named = teams.filter(team => team.name.localeCompare(name, "en", {sensitivity: "accent"}) === 0);
	return named.length === 1 && !teams.some(team => team.slug === name) ? named[0].slug : name;
}

/** A field that suggests teams by a part of their name. Read it with teamSlug(). @param {string} id */
export function teamField(id) {
	return autocompleteField({id, maxlength: "100"}, async (words, read) => {
		const teams = await read(`orgs/${org}/teams?per_page=8${words && `&q=${words}`}`);
		return teams.map((/** @type {Api.Team} */ team) => [team.slug, team.name]);
	});
}

/**
 * A field that suggests users by a part of their login or name.
 * @param {string} id @param {string} among a list of the API
 */
export function personField(id, among = "users") {
	return autocompleteField({id, name: id, required: true, maxlength: "295"}, async (words, read) => {
		if (words === "") return [];
		const people = await read(`${among}?per_page=8&q=${words}`);
		return people
			.filter((/** @type {Api.Account} */ one) => one.type !== "Organization")
			.map((/** @type {Api.Account} */ one) => [one.login, one.name ?? ""]);
	});
}

/** A setting with its title, explanation and control. @param {string} title @param {string} why @param {any} control */
export function rule(title, why, control) {
	return el(
		"div",
		{class: "rule"},
		el("div", null, el("h2", null, title), el("p", null, why)),
		el("div", null, control),
	);
}

/**
 * A choice that saves one of the organization's time limits.
 * @param {string} title @param {string} field @param {number | null} now in seconds
 */
export function limitChoice(title, field, now) {
	const presets = [1 / 24, 0.5, 1, 7, 14, 30, 90, 180, 365].map(days => days * 86400);
	/** @param {number} seconds @returns {[string, string]} */
	const option = seconds => {
		const [unit, length] = seconds < 3600 ? ["minute", 60] : seconds < 86400 ? ["hour", 3600] : ["day", 86400];
		const format = new Intl.NumberFormat(document.documentElement.lang, {style: "unit", unit, unitDisplay: "long"});
		return [String(seconds), format.format(seconds / length)];
	};
	const limits = [...new Set([...presets, now ?? 3600])].sort((one, other) => one - other);
	return savedChoice(title, [["", texts.noLimit], ...limits.map(option)], String(now ?? ""), value =>
		sendChange(title, {method: "PATCH", path: `orgs/${org}`, body: {[field]: value === "" ? null : Number(value)}}),
	);
}
