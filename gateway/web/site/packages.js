// / and /OWNER: package lists, most recently updated first. The filters and the page cursor are kept in the URL.
import {
	api,
	autocompleteField,
	avatar,
	card,
	choice,
	command,
	el,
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
} from "./core.js";
import {checklist} from "./checklist.js";
import {packageTable} from "./listing.js";
import {membershipOf, org, organizationHeader, personField} from "./organization.js";
import {newLoginOf} from "./renamed.js";
import {storageWarning} from "./warning.js";

const ROWS = 30;
const owner = ["/", "/packages"].includes(location.pathname) ? null : org;
const asked = new URLSearchParams(location.search);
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
	const parts = [`after=${encodeURIComponent(asked.get("after") ?? "")}`, `per_page=${ROWS}`];
	if (owner !== null) parts.push(`owner=${owner}`);
	for (const name of FILTERS)
		if (asked.get(name)) parts.push(`${name}=${encodeURIComponent(asked.get(name) ?? "")}`);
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
			maxlength: "140",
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
					}),
				);
			},
		},
		name,
		mine !== null && [visibility, repository, creator, people],
	);
	return form;
}

/** The three commands that push a first package. @param {string} login @param {string} place */
function firstPush(login, place) {
	const token = el("a", {href: "/settings/tokens/new?scopes=write:packages&description=docker"}, t.makeToken);
	const commands = [
		`docker login ${location.host} -u ${login}`,
		`docker tag alpine ${location.host}/${place}/hello:1`,
		`docker push ${location.host}/${place}/hello:1`,
	].map(text => command(text));
	return card(t.firstPush, [el("p", null, t.firstPushWhy, token), el("div", null, commands)]);
}

/** Loads an organization, or returns undefined for another name. @param {string} login @param {string[]} own the viewer's organizations */
async function organizationOf(login, own) {
	const read = async (/** @type {string} */ path) => (await api(path).catch(() => null))?.data;
	if (own.includes(login) || (await read(`users/${encodeURIComponent(login)}`))?.type === "Organization")
		return read(`orgs/${login}?include=viewer`);
}

/** @param {import("./core.js").Session} state */
async function emptyState({user, organizations}) {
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
	const about = owner !== null && owner !== user.login && (await organizationOf(owner, organizations));
	if (about?.remote) return (await import("./clients.js")).cacheClients(about.login, about.remote.url, about.default_package_visibility);
	if (owner === null || owner === user.login || (organizations.includes(owner) && about?.viewer.actions.create_package.allowed))
		return firstPush(user.login, owner ?? user.login);
	return el("div", {class: "empty"}, icon("box"), el("h2", null, t.noPackages), el("p", null, t.noPackagesWhy));
}

/**
 * Is this a user who has no packages and no organizations yet?
 * @param {import("./core.js").Session} state @param {Api.Package[]} packages
 */
function isNewcomer({user, organizations}, packages) {
	return (
		user !== null &&
		owner === null &&
		asked.size === 0 &&
		organizations.length === 0 &&
		!packages.some(one => one.owner.login === user.login)
	);
}

/** @param {import("./core.js").Session} state */
function ownerLinks({user, organizations}) {
	if (user === null || owner !== null) return null;
	return el(
		"nav",
		{class: "places", "aria-label": t.owners},
		[user.login, ...organizations].map(login => el("a", {href: `/${login}`}, avatar(login, login !== user.login), login)),
	);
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

/** The owner's quota as a bar, with a warning if pushes are blocked. @param {string} path @param {string} settings */
async function quota(path, settings) {
	const found = (await api(`${path}/quota`).catch(() => null))?.data;
	if ((found?.size ?? null) === null) return null;
	const used = found.used_size ?? 0;
	return [
		used >= found.size && notice("danger", texts.overQuota, " ", el("a", {href: settings}, texts.manageStorage)),
		el("div", {class: "usage"}, el("a", {href: settings}, t.quota), quotaBar(used, found.size, {warn: found.warn_size})),
	];
}

/** The heading, and for those who manage the owner, its quota. @param {import("./core.js").Session} state */
async function heading(state) {
	const {user} = state;
	if (owner === null) return el("div", {class: "title"}, el("h1", null, user ? t.packages : t.publicPackages));
	const own = owner === user?.login;
	const role = own ? null : await membershipOf(state);
	if (!role?.member)
		return [el("div", {class: "title"}, avatar(owner), el("h1", null, owner)), own && (await quota("user", "/settings/storage"))];
	return [
		organizationHeader(role.owner, "packages"),
		state.owned_organizations.includes(owner) && (await quota(`orgs/${owner}`, `/organizations/${owner}/settings/storage`)),
	];
}

page(owner ?? "", async state => {
	const [{data, next}, top, steps, warning] = await Promise.all([
		list(request(), ROWS),
		heading(state),
		owner === null && asked.size === 0 && checklist(state),
		owner === null && storageWarning(state),
	]);
	const renamed = owner !== null && data.length === 0 && (await newLoginOf(owner, state));
	if (renamed) return redirectTo(`/${renamed}${location.search}`);
	return [
		top,
		warning,
		ownerLinks(state),
		steps,
		ssoNotices(state),
		!steps && data.length > 0 && isNewcomer(state, data) && firstPush(state.user?.login ?? "", state.user?.login ?? ""),
		(data.length > 0 || asked.size > 0) && filters(state.user?.login ?? null),
		data.length > 0 ? packageTable(data, owner === null) : await emptyState(state),
		pager(asked.get("after") ? address({}) : null, next && address({after: decodeURIComponent(next)})),
	];
});
