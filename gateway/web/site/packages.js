// /packages, /orgs/ORG/packages and /OWNER: package lists. The filters, the order and the page cursor are kept in the URL.
// Without a query, / is the dashboard of a user who is signed in, and /ORG is that of an organization for its members.
import {
	accountAddress,
	api,
	autocompleteField,
	avatar,
	card,
	choice,
	command,
	el,
	emptyIfInvalid,
	icon,
	list,
	notice,
	page,
	pager,
	quotaBar,
	redirectTo,
	signInAddress,
	signOnAddress,
	t,
	untilChanged,
} from "./core.js";
import {checklist} from "./checklist";
import {clientChoice, clientSetup, loginSteps, pushCommands} from "./commands";
import {dashboard, loadDashboard, ownerLinks} from "./dashboard";
import {identity, loadOrganization, membershipOf, org, organizationHeader, personField} from "./organization";
import {defaultSort, packageTable, sortNames} from "./package_table";
import {newLoginOf} from "./renamed";
import {texts} from "../text/packages";

const ROWS = 30;
const owner = ["/", "/packages"].includes(location.pathname) ? null : org;
const asked = new URLSearchParams(location.search);
const listed = /^(\/orgs\/[^/]+)?\/packages$/.test(location.pathname);
const overview = asked.size === 0 && !listed;
const sorted = asked.get("sort") || defaultSort;
const FILTERS = ["q", "visibility", "repository", "creator"];

/**
 * This page's URL with changed parameters. A new filter starts at the first page.
 * @param {Record<string, string>} changes
 */
function address(changes) {
	const query = new URLSearchParams(location.search);
	query.delete("after");
	for (const [key, value] of Object.entries(changes)) value === "" ? query.delete(key) : query.set(key, value);
	return `${location.pathname}${query.size > 0 ? `?${query}` : ""}`;
}

/** The request's path. Without a filter, it must match the one that the gateway preloads. */
function request() {
	const parts = [`after=${encodeURIComponent(asked.get("after") ?? "")}`, `per_page=${ROWS}`, "include=summary"];
	if (owner !== null) parts.push(`owner=${owner}`);
	for (const name of FILTERS)
		if (asked.get(name)) parts.push(`${name}=${encodeURIComponent(asked.get(name) ?? "")}`);
	if (sorted !== "created") parts.push(`sort=${encodeURIComponent(sorted)}`);
	return `packages?${parts.join("&")}`;
}

/**
 * The filter form. A filter applies when its field loses the focus, or on Enter.
 * @param {string | null} mine null if signed out
 */
function filters(mine) {
	const [creator, people] = personField("creator");
	const repository = autocompleteField(
		{
			id: "repository",
			name: "repository",
			maxlength: "356",
			pattern: "([^\\s\\/]+\\/)?[\\w.\\-]+",
			title: texts.repositoryLike,
		},
		async (words, read) => {
			const repositories = await read(
				`${owner === null ? "user" : `users/${owner}`}/repos?per_page=8&sort=full_name&q=${words}`,
			);
			return repositories.map((/** @type {Api.Repository} */ one) => [one.full_name, one.description ?? ""]);
		},
	);
	creator.required = false;
	for (const [field, label] of /** @type {const} */ ([
		[repository[0], texts.repository],
		[creator, texts.creator],
	]))
		Object.assign(field, {
			type: "search",
			value: asked.get(field.name) ?? "",
			placeholder: label,
			ariaLabel: label,
		});
	const visibility = choice(
		t.visibility,
		[
			["", t.anyVisibility],
			...["public", "internal", "private"].map(
				word => /** @type {[string, string]} */ ([word, t.visibilities[word]]),
			),
		],
		asked.get("visibility") ?? "",
		() => null,
	);
	const sort = choice(
		texts.sort,
		Object.entries({...sortNames, created: texts.created}).map(([key, column]) => [key, texts.sortBy(column)]),
		sorted,
		() => null,
	);
	const name = el("input", {
		type: "search",
		name: "q",
		value: asked.get("q"),
		maxlength: "256",
		placeholder: texts.findPackage,
		"aria-label": texts.findPackage,
	});
	const form = el(
		"form",
		{
			class: "filters",
			change: () => form.requestSubmit(),
			submit: (/** @type {Event} */ event) => {
				event.preventDefault();
				const [of, by] = [repository[0], creator].map(field => field.value.trim());
				location.assign(
					address({
						q: name.value.trim(),
						visibility: visibility.value,
						repository: of === "" || of.includes("/") ? of : `${owner ?? mine}/${of}`,
						creator: by,
						sort: sort.value === defaultSort ? "" : sort.value,
					}),
				);
			},
		},
		name,
		mine !== null && [visibility, repository, creator, people],
		sort,
	);
	return form;
}

/** The commands that push a first package. @param {string} login @param {string} place */
function firstPush(login, place) {
	// In an organization, "hello" may be a colleague's private package.
	const name = place === login ? "hello" : `hello-${login}`;
	const [select, output] = clientChoice(client => [
		clientSetup(client),
		loginSteps(client, login, "write"),
		el("p", null, texts.pushExample),
		pushCommands(client, place, name).map(text => command(text)),
		el("p", null, el("a", {href: location.pathname}, texts.showPushed)),
	]);
	return card(t.firstPush, output, select);
}

/** Explains why a member may see fewer packages than exist. @param {import("./core.js").Session} state */
function accessNotice({organizations, owned_organizations}) {
	const joined = organizations.find(one => (owner ?? one) === one && !owned_organizations.includes(one));
	const owners = el("a", {href: `/orgs/${joined}/people?role=admin`}, texts.showOwners);
	return joined && notice("", texts.needsRole(joined), " ", owners);
}

/** Loads the owner. Resolves to null unless it is an organization. */
const organizationOf = untilChanged((/** @type {import("./core.js").Session} */ {user, organizations}) => {
	const load = async () => {
		if (user === null || owner === null || owner === user.login) return null;
		if (!organizations.includes(owner) && (await api(`users/${encodeURIComponent(owner)}`)).data.type !== "Organization") return null;
		return loadOrganization();
	};
	return load().catch(() => null);
});

/** @param {import("./core.js").Session} state */
async function emptyState(state) {
	const {user, organizations} = state;
	if (FILTERS.some(name => asked.get(name)))
		return el(
			"div",
			{class: "empty"},
			icon("find"),
			el("h2", null, t.noPackageFits),
			el("a", {href: location.pathname}, t.dropFilter),
		);
	if (user === null)
		return el(
			"div",
			{class: "empty"},
			icon("box"),
			el("h2", null, t.nothingPublic),
			el("p", null, t.nothingPublicWhy),
			el("a", {class: "button main", href: signInAddress()}, t.signIn),
		);
	const about = await organizationOf(state);
	if (about?.remote) return (await import("./clients.js")).cacheClients(about.login, about.remote.url, about.default_package_visibility);
	if (owner === null || owner === user.login || (organizations.includes(owner) && about?.viewer.actions.create_package.allowed))
		return [accessNotice(state), firstPush(user.login, owner ?? user.login)];
	const empty = el("div", {class: "empty"}, icon("box"), el("h2", null, t.noPackages), el("p", null, t.noPackagesWhy));
	return [accessNotice(state), empty];
}

/** Is this a user who has no packages and no organizations yet? @param {import("./core.js").Session} state */
async function isNewcomer({user, organizations}) {
	return organizations.length === 0 && (await api(`packages?owner=${user?.login}&per_page=1`)).data.length === 0;
}

/**
 * Notices for organizations that hide their packages until the user completes single sign-on.
 * @param {import("./core.js").Session} state
 */
function ssoNotices({sign_on_needed}) {
	return sign_on_needed
		.filter(login => owner === null || login === owner)
		.map(login =>
			notice("warning", texts.hidden(login), " ", el("a", {href: signOnAddress(`/orgs/${login}/sso`)}, t.signIn)),
		);
}

/** The owner's quota, for those who manage the owner. @param {import("./core.js").Session} state @returns {Promise<Api.Quota | null>} */
async function loadQuota({user, owned_organizations}) {
	if (owner === null || (owner !== user?.login && !owned_organizations.includes(owner))) return null;
	return (await api(`${owner === user?.login ? "user" : `orgs/${owner}`}/quota`).catch(() => null))?.data ?? null;
}

/** The quota as a bar, with a warning if pushes are blocked. @param {Api.Quota | null} quota @param {boolean} own */
function quotaUsage(quota, own) {
	if (quota === null || quota.size === null) return null;
	const used = quota.used_size ?? 0,
		settings = own ? "/settings/storage" : `/organizations/${owner}/settings/storage`;
	return [
		used >= quota.size && notice("danger", texts.overQuota, " ", el("a", {href: settings}, texts.manageStorage)),
		el("div", {class: "usage"}, el("a", {href: settings}, t.quota), quotaBar(used, quota.size, {warn: quota.warn_size})),
	];
}

/** The heading of a list for a viewer who is not a member. @param {import("./core.js").Session} state */
async function plainHeading(state) {
	if (owner === null) return el("div", {class: "title"}, el("h1", null, state.user ? t.packages : t.publicPackages), ownerLinks(state));
	const about = await organizationOf(state);
	return el("div", {class: "title"}, avatar(owner, about !== null), el("h1", null, owner), about && identity(about));
}

/** @param {import("./core.js").Session} state @param {HTMLElement | false} header that of an organization */
async function listPage(state, header) {
	const loading = list(request(), ROWS).catch(emptyIfInvalid);
	const [found, top, quota] = await Promise.all([loading, header || plainHeading(state), loadQuota(state)]);
	const {data, next} = found;
	const renamed = owner !== null && data.length === 0 && (await newLoginOf(owner, state));
	if (renamed) return redirectTo((listed ? `/orgs/${renamed}/packages` : accountAddress(renamed)) + location.search);
	return [
		top,
		quotaUsage(quota, owner === state.user?.login),
		ssoNotices(state),
		(data.length > 0 || asked.size > 0) && filters(state.user?.login ?? null),
		"invalid" in found && found.invalid,
		data.length > 0 ? packageTable(data, owner === null, sort => address({sort})) : await emptyState(state),
		pager(asked.get("after") ? address({}) : null, next && address({after: decodeURIComponent(next)})),
	];
}

/** @param {import("./core.js").Session} state @param {string} login @param {HTMLElement | false} header that of an organization */
async function dashboardPage(state, login, header) {
	const home = owner === null;
	const [loaded, quota, steps, newcomer] = await Promise.all([
		loadDashboard(owner, state),
		loadQuota(state),
		home && checklist(state),
		home && isNewcomer(state),
	]);
	const [attention, ...sections] = dashboard(loaded, login, quota),
		empty = loaded.activity.package_count === 0,
		audits = home && state.user?.auditor;
	return [
		header || el("div", {class: "title"}, el("h1", null, texts.dashboard), ownerLinks(state)),
		ssoNotices(state),
		attention,
		steps,
		audits && card(texts.auditor, [
			el("p", {class: "quiet"}, texts.auditorWhy),
			el("div", {class: "line"},
				Object.entries(texts.auditorPages).map(([path, text]) => el("a", {class: "button", href: `/admin/${path}`}, text))),
		]),
		newcomer && !steps && !empty && !audits && firstPush(login, login),
		sections,
		empty && !steps && !audits && (await emptyState(state)),
	];
}

page(owner ?? (overview ? "" : t.packages), async state => {
	const {user} = state;
	const role = owner !== null && owner !== user?.login ? await membershipOf(state) : null;
	const summarized = overview && user !== null && (owner === null || (role?.member && !state.sign_on_needed.includes(owner)));
	// A site admin gets an organization's dashboard under its former name too.
	const renamed = summarized && owner !== null && (await newLoginOf(owner, state));
	if (renamed) return redirectTo(accountAddress(renamed));
	const audits = role !== null && user?.auditor === true && (await loadOrganization()) !== null;
	const header = (role?.member === true || audits) && organizationHeader(role.owner || audits, summarized ? "overview" : "packages");
	// Without its query, this URL would be a dashboard.
	if (asked.size > 0 && (header || (user && owner === null)))
		history.replaceState(null, "", `${header ? `/orgs/${owner}` : ""}/packages${location.search}`);
	return summarized ? dashboardPage(state, user.login, header) : listPage(state, header);
});
