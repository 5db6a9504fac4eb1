// /admin/access: who can access which package of the whole site. With ?user=LOGIN, it also lists that user's tokens.
import {admin, adminPage} from "./admin";
import {el, nullIfNotFound, t} from "./core.js";
import {accessReview} from "./effective_access";
import {allPages} from "./paging";
import {texts} from "../text/admin_access";

/** @param {string} login @param {boolean} mayRevoke */
async function tokensOf(login, mayRevoke) {
	const path = `admin/users/${encodeURIComponent(login)}/authorizations?per_page=100`,
		tokens = await allPages(path, admin).catch(nullIfNotFound);
	if (tokens === null) return null;
	const {tokenManager} = await import("./token.js"),
		[, , rows] = tokenManager({path: "admin/tokens", login, others: []}, tokens, {empty: texts.noTokens});
	return [
		el("h2", null, `${t.accountPages.tokens} · ${login}`),
		el("fieldset", {class: "tidy", disabled: !mayRevoke}, rows),
	];
}

adminPage(async ({user}) => {
	const login = new URLSearchParams(location.search).get("user")?.trim(),
		tokens = login ? await tokensOf(login, user?.site_admin === true) : null;
	const list = [el("h2", null, t.accountPages.access), accessReview("admin", admin)];
	return [tokens, el("section", {class: tokens && "part"}, list)];
});
