// The warning about problems that site admins see on the home page.
import {api, el, notice} from "./core.js";

/** Resolves to null if there is no problem, or the state is unknown. @param {import("./core.js").Session} state */
export async function storageWarning({user}) {
	if (!user?.site_admin) return null;
	const response = await api("session?include=storage_problems", {anonymous: true}).catch(() => null);
	/** @type {(keyof typeof texts.problems)[]} */
	const problems = response?.data.storage_problems ?? [];
	if (problems.length === 0) return null;
	return notice("warning", problems.map(name => `${texts.problems[name]} `), el("a", {href: "/admin"}, texts.open));
}
