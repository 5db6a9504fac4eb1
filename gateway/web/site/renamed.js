// Resolves the former name of a user or organization, so that pages can redirect to the current one.
import {api} from "./core.js";

/**
 * Returns the current name of a renamed account, or null. Only signed-in users can look up accounts.
 * @param {string} login @param {import("./core.js").Session} state @returns {Promise<string | null>}
 */
export async function newLoginOf(login, {user, organizations, sign_on_needed}) {
	const name = login.toLowerCase();
	if (user === null || [user.login, ...organizations, ...sign_on_needed].includes(name)) return null;
	const account = (await api(`users/${encodeURIComponent(name)}`).catch(() => null))?.data;
	return account && account.login !== name ? account.login : null;
}
