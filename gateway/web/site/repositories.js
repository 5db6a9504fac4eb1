// /orgs/ORG/repositories[/NAME] and /settings/repositories[/NAME]: the source repositories of an organization or of
// the user, and the roles that users and teams have on each.
import {
	accountHeader, api, badge, card, changeDialog, choice, dangerZone, el, field, fill, icon, list, loadInto, page,
	pager, redirectTo, savedChoice, sendChange, session, settingRow, showDialog, showInfo, signInAddress, t, table,
} from "./core.js";
import {refuseExisting} from "./grants";
import {allPages, firstPageNote} from "./paging";
import {
	numbered, org, organizationPage, pages, personField, searchField, teamField, teamSlug,
} from "./organization";
import {editRepository} from "./repository";
import {texts} from "../text/repositories";

/** @typedef {Pick<import("./organization.js").Scene, "mayChange">} Scene */
/** @typedef {{name: string, href: string | null, role: string, path: string}} Grant */

const PERSONAL = location.pathname.startsWith("/settings/");
const LIST = PERSONAL ? "/settings/repositories" : `/orgs/${org}/repositories`;
const chosen = location.pathname.split("/")[PERSONAL ? 3 : 4];
const asked = new URLSearchParams(location.search);
const part = asked.get("q") ?? "";
const ROLES = /** @type {[string, string][]} */ (Object.entries(texts.roles));
/** The API takes `pull` and `push`, but reports the roles of users as `read` and `write`. @type {Record<string, string>} */
const PERMISSIONS = {read: "pull", write: "push"};

async function load() {
	const owner = PERSONAL ? ((await session).user?.login ?? "") : org;
	if (!chosen) {
		const path = PERSONAL ? "user/repos?affiliation=owner&" : `orgs/${org}/repos?`;
		if (part === "") return {owner, ...(await numbered(`${path}sort=full_name`))};
		// A search has cursors instead of page numbers.
		const query = new URLSearchParams({sort: "full_name", per_page: "50", q: part, after: asked.get("after") ?? ""});
		return {owner, ...(await list(path + query, 50))};
	}
	const {data: repository} = await api(`repos/${owner}/${chosen}`),
		path = `repos/${repository.full_name}`;
	const [users, teams, packages, identities] = await Promise.all([
		repository.permissions.push || (await session).user?.auditor ? numbered(`${path}/collaborators?affiliation=direct`, 100) : null,
		PERSONAL ? null : numbered(`${path}/teams`, 100),
		api(`${path}/packages?per_page=100`),
		repository.permissions.admin ? api(`${path}/ci-identities?per_page=100`) : null,
	]);
	return {owner, repository, users, teams, packages, identities};
}

/** @param {Api.Repository} repository */
function row({name, description, visibility}) {
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			el("a", {class: "name", href: `${LIST}/${name}`}, name),
			description && el("span", {class: "about brief"}, el("bdi", null, description)),
		),
		el("td", null, badge(t.visibilities[visibility])),
	);
}

/** @param {{owner: string, data: Api.Repository[], last: number, next: string | null}} found @param {Scene} scene */
function drawList({owner, data, last, next}, {mayChange}) {
	const first = `?q=${encodeURIComponent(part)}`;
	const click = () => editRepository(owner, {name: ""}).then(({name}) => location.assign(`${LIST}/${name}`));
	return [
		mayChange && el("button", {type: "button", class: "main", click}, texts.add),
		(data.length > 0 || part !== "") && el("div", {class: "filters"}, searchField(part, texts.find)),
		data.length > 0
			? table([t.name, t.visibility], data.map(row))
			: el("div", {class: "empty"}, icon("book"), el("h2", null, part ? texts.noMatch : texts.none), el("p", null, texts.noneWhy)),
		part === "" ? pages(last) : pager(asked.get("after") ? first : null, next && `${first}&after=${next}`),
	];
}

/** @param {Api.Collaborator} user */
const permissionOf = ({role_name, direct_role}) => PERMISSIONS[direct_role ?? role_name] ?? direct_role ?? role_name;

/** @param {Grant} one @param {boolean} manages */
function grantRow({name, href, role, path}, manages) {
	const click = () => changeDialog(texts.removeTitle(name), null, t.remove, {method: "DELETE", path});
	const change = (/** @type {string} */ permission) =>
		sendChange(texts.roleOf(name), {method: "PUT", path, body: {permission}});
	return el(
		"li",
		null,
		el(href ? "a" : "span", {class: "name", href}, el("bdi", null, name)),
		el("span", null, manages ? savedChoice(texts.roleOf(name), ROLES, role, change) : texts.roles[role]),
		manages && el("button", {type: "button", "aria-label": texts.remove(name), click}, t.remove),
	);
}

/** @param {"user" | "team"} kind @param {string} repository OWNER/NAME @param {string} name */
function grantPath(kind, repository, name) {
	const quoted = encodeURIComponent(name);
	return kind === "user" ? `repos/${repository}/collaborators/${quoted}` : `orgs/${org}/teams/${quoted}/repos/${repository}`;
}

/** @param {"user" | "team"} kind @param {string} repository @param {Grant[]} grants @param {boolean} manages */
function grantCard(kind, repository, grants, manages) {
	const labels = texts[kind];
	const click = () => {
		const [input, found] = kind === "user" ? personField("grantee") : teamField("grantee"),
			role = Object.assign(choice(texts.role, ROLES, "pull", () => null), {id: "role"});
		input.required = true;
		showDialog(
			labels.add,
			[field(labels.field, input, found), field(texts.role, role, texts.rolesWhy)],
			labels.add,
			async () => {
				const name = kind === "user" ? input.value.trim() : await teamSlug(input.value);
				const list = kind === "user" ? "collaborators?affiliation=direct&" : "teams?";
				const current = (await allPages(`repos/${repository}/${list}per_page=100`))
					.find(one => (one.login ?? one.slug) === name.toLowerCase());
				refuseExisting("grantee", name, ROLES, current && (current.permission ?? permissionOf(current)), role.value);
				return api(grantPath(kind, repository, name), {method: "PUT", body: {permission: role.value}});
			},
			{errors: {"grantee.404": kind === "user" ? t.noSuchUser : t.noSuchTeam}},
		);
	};
	return card(
		labels.title,
		grants.length > 0
			? [el("ul", {class: "grants"}, grants.map(one => grantRow(one, manages))), el("p", {class: "quiet"}, labels.why)]
			: el("p", {class: "quiet"}, labels.none),
		manages && el("button", {type: "button", click}, labels.add),
	);
}

/** @param {import("./core.js").Answer} packages */
function packageCard(packages) {
	const item = (/** @type {Api.Package} */ one) =>
		el(
			"li",
			null,
			el("a", {class: "name", href: new URL(one.html_url).pathname}, one.name),
			one.inherits && badge(texts.inherits),
		);
	return card(
		texts.packages,
		packages.data.length > 0
			? [el("ul", {class: "grants"}, packages.data.map(item)), firstPageNote(packages)]
			: el("p", {class: "quiet"}, texts.noPackages),
	);
}

/** @param {string} repository OWNER/NAME @param {import("./core.js").Answer} identities @param {Scene} scene */
function identityCard(repository, identities, {mayChange}) {
	const labels = texts.identities;
	const item = (/** @type {Api.CiIdentity} */ one) => {
		const click = () => {
			const id = el("input", {id: "ci-id", name: "id", required: true, autocomplete: "off"});
			const save = () => {
				const typed = id.value.trim();
				const body = {...one, id: typed === "none" ? null : typed};
				return api(`repos/${repository}/ci-identities`, {method: "PUT", body});
			};
			const content = [
				el("p", null, labels.effect),
				one.kind === "owner" && el("p", null, labels.ownerEffect),
				field(labels.id, id, labels.idWhy),
			];
			showDialog(labels.acceptTitle(one.name), content, labels.accept, save);
		};
		return el(
			"li",
			null,
			el("bdi", {class: "name"}, `${one.name} (ID ${one.id})`),
			one.kind === "owner" && badge(labels.owner),
			el("bdi", {class: "quiet"}, one.issuer),
			mayChange && el("button", {type: "button", click}, `${labels.accept}…`),
		);
	};
	return card(labels.title, [
		el("ul", {class: "grants"}, identities.data.map(item)),
		firstPageNote(identities),
		el("p", {class: "quiet"}, labels.why),
	]);
}

/** The new owner is the user or one of their organizations. @param {Api.Repository} repository */
async function transfer({full_name: full, name, owner}) {
	const {user, organizations} = await session,
		others = [user?.login, ...organizations].filter(login => login !== owner.login);
	if (others.length === 0) return showInfo(texts.transfer, el("p", null, texts.noOtherOwner));
	const select = el("select", {id: "new-owner", name: "new_owner", required: true},
		el("option", {value: ""}, texts.chooseOwner), others.map(login => el("option", null, login)));
	const request = () => ({method: "POST", path: `repos/${full}/transfer`, body: {new_owner: select.value}});
	await changeDialog(texts.transfer, field(texts.newOwner, select), texts.transfer, request, {name});
	return location.replace(`${select.value === user?.login ? "/settings" : `/orgs/${select.value}`}/repositories/${name}`);
}

/** @param {any} found from load() @param {Scene} scene */
function drawRepository({owner, repository, users, teams, packages, identities}, scene) {
	const {full_name: full, name, description, source_url: source} = repository,
		manages = scene.mayChange && repository.permissions.admin;
	const edit = () => editRepository(owner, repository).then(changed => location.replace(`${LIST}/${changed.name}`));
	const remove = () =>
		changeDialog(texts.deleteTitle(full), texts.deleteWhy, texts.delete, {method: "DELETE", path: `repos/${full}`}, {name})
			.then(() => location.assign(LIST));
	const userGrants = users?.data.map((/** @type {Api.Collaborator} */ user) => ({
		name: user.login,
		href: user.type === "Bot" ? null : `/${user.login}`,
		role: permissionOf(user),
		path: grantPath("user", full, user.login),
	}));
	const teamGrants = teams?.data.map((/** @type {Api.Team} */ team) => ({
		name: team.name,
		href: `/orgs/${org}/teams/${team.slug}`,
		role: team.permission,
		path: grantPath("team", full, team.slug),
	}));
	return [
		manages && el("button", {type: "button", click: edit}, texts.edit),
		description && el("p", {class: "lead"}, el("bdi", null, description)),
		el("p", {class: "line"}, badge(t.visibilities[repository.visibility]), source && el("bdi", {class: "quiet"}, source)),
		packageCard(packages),
		users && grantCard("user", full, userGrants, manages),
		teams && grantCard("team", full, teamGrants, manages),
		identities?.data.length > 0 && identityCard(full, identities, scene),
		pages(Math.max(users?.last ?? 1, teams?.last ?? 1)),
		manages &&
			dangerZone(
				settingRow(texts.transfer, texts.transferWhy,
					el("button", {type: "button", class: "danger", click: () => transfer(repository)}, `${texts.transfer}…`)),
				settingRow(texts.delete, texts.deleteWhy, el("button", {type: "button", class: "danger", click: remove}, `${texts.delete}…`)),
			),
	];
}

const draw = chosen ? drawRepository : drawList;

if (PERSONAL)
	page(t.accountPages.repositories, async ({user, read_only}) => {
		if (user === null) return redirectTo(signInAddress());
		const action = el("div"),
			content = el("div"),
			title = t.accountPages.repositories;
		await loadInto(content, async () => {
			const [first, ...rest] = draw(/** @type {any} */ (await load()), {mayChange: read_only === null});
			fill(action, first);
			return rest;
		});
		return [
			accountHeader("repositories"),
			el("div", {class: "title"}, el("h2", null, chosen ? [el("a", {href: LIST}, title), " / ", chosen] : title), action),
			content,
		];
	});
else organizationPage("repositories", load, draw, chosen ? ({repository}) => repository.name : undefined);
