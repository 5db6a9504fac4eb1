// /settings/tokens: the user's tokens and their single sign-on authorizations.
import {accountHeader, api, el, fill, page, redirectTo, signInAddress, signOnAddress, t, whileBusy} from "./core.js";
import {allPages} from "./paging";
import {tokenManager} from "./token";
import {texts} from "../text/tokens";

const OTHERS = ["repo", "read:org", "admin:org", "user", "read:audit_log", "read:config"];

/**
 * Whether a token is authorized for an organization, and the control that changes it.
 * @param {Api.Token} token @param {Api.TokenSso} demand
 */
function authorization(token, {organization: org, login_url, signed_in, authorized}) {
	const wrong = el("span", {class: "wrong", role: "alert"});
	const send = () => api(`user/tokens/${token.id}/sso/${org}`, {method: authorized ? "DELETE" : "PUT"});
	const click = () => whileBusy(button, send).catch(error => fill(wrong, error.message));
	const button = el("button", {type: "button", class: "link", click}, authorized ? texts.withdraw : texts.authorize);
	return el(
		"div",
		{class: "quiet"},
		authorized ? texts.authorized(org) : texts.notAuthorized(org),
		" ",
		authorized || signed_in ? [button, wrong] : el("a", {href: signOnAddress(login_url)}, texts.signOn),
	);
}

page(t.tokens, async ({user}) => {
	if (user === null) return redirectTo(signInAddress());
	const data = await allPages("user/tokens?per_page=100&include=sso");
	const others = user.auditor && !user.site_admin ? [...OTHERS, "read:site_config"] : OTHERS;
	const [button, place, rows] = tokenManager({path: "user/tokens", login: user.login, others}, data, {
		empty: t.needToken,
		open: data.length === 0 || location.pathname.endsWith("/new"),
		asked: new URLSearchParams(location.search),
		more: token => token.sso?.map(one => authorization(token, one)),
	});
	return [
		accountHeader("tokens"),
		el("div", {class: "title"}, el("h2", null, t.tokens), button),
		place,
		rows,
	];
});
