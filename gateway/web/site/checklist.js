// The first-run checklist on a site admin's home page. It is shown until its steps are done or it is dismissed.
import {api, badge, card, el, settingRow} from "./core.js";

/** @param {import("./core.js").Session} state */
export async function checklist({user}) {
	const key = `packhouse-checklist-${user?.id}`;
	if (!user?.site_admin || localStorage.getItem(key) === "hidden") return null;
	/** @param {string} path @param {number} least */
	const has = async (path, least) => (await api(`${path}?per_page=${least}`).catch(() => null))?.data.length >= least;
	// Only an elevated session can list the identity providers.
	const [users, organizations, issuers] = await Promise.all([
		has("users", 2),
		has("organizations", 1),
		user.elevation?.expires_at && has("admin/issuers", 1),
	]);
	const hide = () => localStorage.setItem(key, "hidden");
	if (users && organizations && issuers) return void hide();
	/** @param {string[]} step @param {string} href @param {any} done */
	const row = ([title, why, action], href, done) =>
		settingRow(title, why, done ? badge(texts.done, "good", "done") : el("a", {class: "button", href}, action));
	const dismiss = () => {
		hide();
		made.remove();
	};
	const made = card(
		texts.title,
		[
			row(texts.user, "/admin/users#new", users),
			row(texts.organization, "/admin/organizations#new", organizations),
			row(texts.ci, "/admin/issuers#ci", issuers),
		],
		el("button", {type: "button", click: dismiss}, texts.dismiss),
	);
	return Object.assign(made, {id: "checklist"});
}
