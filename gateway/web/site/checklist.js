// The first-run checklist on a site admin's home page. It is shown until its steps are done or it is dismissed.
import {accountAddress, api, badge, card, el, redraw, settingRow} from "./core.js";
import {texts} from "../text/checklist";

/** Resolves to undefined on failure, so that the step counts as not done. @param {string} path */
const read = async path => (await api(path).catch(() => null))?.data;

/**
 * The newest package that the user has pushed: the address of its settings, and whether others have access.
 * @param {string} owner @param {string} login
 */
async function newestPackage(owner, login) {
	const [found] = (await read(`packages?owner=${owner}&creator=${login}&per_page=1`)) ?? [];
	if (!found) return null;
	const {access} = (await read(`${found.url.split("/api/v3/")[1]}?include=access`)) ?? {};
	const isOther = (/** @type {Api.PackagePerson} */ one) => one.user.login !== login;
	const granted = access && (access.people.some(isOther) || access.teams_count + access.roles_count > 0);
	const page = new URL(found.html_url).pathname.replace(/\/package\/(?!package(%2F|$))([^/]+)$/, "/$2");
	return {settings: `${page}/settings`, shared: granted || found.visibility !== "private"};
}

/** @param {import("./core.js").Session} state */
export async function checklist({user, owned_organizations: [org]}) {
	const key = `packhouse-checklist-${user?.id}`;
	if (!user?.site_admin || localStorage.getItem(key) === "hidden") return null;
	// Only an elevated session can list the identity providers.
	const [accounts, organizations, pushed, issuers] = await Promise.all([
		read("users?per_page=30"),
		org ? [org] : read("organizations?per_page=1"),
		newestPackage(org ?? user.login, user.login),
		user.elevation?.expires_at && read("admin/issuers?per_page=1"),
	]);
	const colleague = accounts?.some((/** @type {Api.Account} */ one) => one.type === "User" && one.id !== user.id);
	const hide = () => localStorage.setItem(key, "hidden");
	// A site admin who owns no organization leaves pushing to others.
	if (colleague && organizations?.length && issuers?.length && (pushed?.shared || !org)) return void hide();
	/** @param {string[]} step @param {string | undefined} href @param {any} done */
	const row = ([title, why, action], href, done) =>
		settingRow(title, why, done ? badge(texts.done, "good", "done") : href && el("a", {class: "button", href}, action));
	const dismiss = () => {
		hide();
		redraw();
	};
	const made = card(
		texts.title,
		[
			row(texts.organization, "/admin/organizations#new", organizations?.length),
			row(texts.push, accountAddress(org ?? user.login), pushed),
			row(texts.colleague, org ? `/orgs/${org}/people#invite` : "/admin/users#new", colleague),
			row(texts.share, pushed?.settings, pushed?.shared),
			row(texts.ci, "/admin/issuers#ci", issuers?.length),
		],
		el("button", {type: "button", click: dismiss}, texts.dismiss),
	);
	return Object.assign(made, {id: "checklist"});
}
