// /organizations/ORG/settings/remotes and /settings/remotes: an account's cache or replication rules. `remote` in the
// URL selects one of them, and `user` lets a site admin open those of another user.
import {accountHeader, api, command, el, icon, page, redirectTo, session, showInfo, signInAddress, t, whileBusy} from "./core.js";
import {loadOrganization, org, organizationPage} from "./organization";
import {remoteTable} from "./remote";
import {ownerOnlyNotice, remoteDetails} from "./remote_details";
import {texts} from "../text/remotes";

const asked = new URLSearchParams(location.search);
const OWN = location.pathname === "/settings/remotes";
const chosen = asked.get("remote"),
	user = OWN ? asked.get("user") : null;
const path = `${OWN ? (user ? `users/${encodeURIComponent(user)}` : "user") : `orgs/${org}`}/remotes`;
const listAddress = user ? "/admin/remotes" : location.pathname;

/** @param {Api.Remote} remote */
const addressOf = ({id}) => `?${new URLSearchParams({...(user && {user}), remote: String(id)})}`;

/** A cache needs an empty organization, which only site admins can create. */
async function offerOrganization() {
	const {user} = await session;
	if (user?.site_admin) (await import("./remote_form.js")).createCache();
	else
		showInfo(texts.needsOrganization, [
			el("p", null, texts.needsOrganizationWhy),
			el("p", null, texts.askAdmin),
			command(`packhouse remote add dockerhub --cache https://docker.io --owner ${user?.login}`),
		]);
}

/** False for a site admin or an auditor who opens the account without owning it. */
async function isOwner() {
	if (OWN) return [undefined, (await session).user?.login].includes(user?.toLowerCase());
	return (await loadOrganization())?.viewer.role === "admin";
}

/** @param {Api.Remote["mode"]} mode @param {Api.Remote[]} remotes */
async function add(mode, remotes) {
	if (mode === "cache" && (OWN || remotes.length > 0 || (await api(`packages?owner=${org}&per_page=1`)).data.length > 0))
		return offerOrganization();
	const {editRemote} = await import("./remote_form.js");
	editRemote(path, mode, null).then(({data}) => location.assign(addressOf(data)));
}

/** @param {Api.Remote[]} remotes @param {boolean} owner */
function addButtons(remotes, owner) {
	const buttons = /** @type {const} */ (["cache", "pull", "push"]).map(mode => {
		const click = () => whileBusy(button, () => add(mode, remotes));
		const button = el("button", {type: "button", click, disabled: mode === "push" && !owner}, texts.add[mode]);
		return button;
	});
	return el("div", {class: "tags"}, remotes[0]?.mode === "cache" ? buttons[0] : buttons);
}

/** @returns {Promise<(mayChange: boolean) => any[]>} draws the page's action, followed by its content */
async function load() {
	if (chosen !== null) return remoteDetails(`${path}/${encodeURIComponent(chosen)}`, listAddress, isOwner());
	const [{data}, owner] = await Promise.all([api(`${path}?per_page=100`), isOwner()]);
	return mayChange => [
		mayChange && addButtons(data, owner),
		mayChange && !owner && data[0]?.mode !== "cache" && ownerOnlyNotice(),
		data.length > 0
			? remoteTable(data, addressOf, false)
			: el("div", {class: "empty"}, icon("download"), el("h2", null, texts.none), el("p", null, texts.noneWhy)),
	];
}

if (!OWN) organizationPage("remotes", load, (draw, {manages}) => draw(manages));
else
	page(t.accountPages.remotes, async state => {
		if (state.user === null) return redirectTo(signInAddress());
		if (user && state.user.elevation?.expires_at === null) return (await import("./admin.js")).elevationForm(state);
		const [action, ...content] = (await load())(state.read_only === null && (state.user.site_admin || (await isOwner())));
		return [
			user ? el("div", {class: "title"}, el("h1", null, el("bdi", null, user))) : accountHeader("remotes"),
			el("div", {class: "title"}, el("h2", null, t.accountPages.remotes), action),
			content,
		];
	});
