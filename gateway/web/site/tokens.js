// /settings/tokens: the user's tokens and their single sign-on authorizations.
import {accountHeader, api, el, fill, loadInto, page, redirectTo, signInAddress, signOnAddress, t, whileBusy} from "./core.js";
import {allPages} from "./paging";
import {tokenManager} from "./token";
import {texts} from "../text/tokens";

const OTHERS = ["repo", "read:org", "admin:org", "user", "read:audit_log", "read:config"];

/**
 * Whether a token is authorized for an organization, and the control that changes it.
 * @param {Api.Token} token @param {Api.TokenSso} demand
 */
function authorization(token, {organization: org, login_url, signed_in, authorized}) {
	const line = el("div", {class: "quiet"});
	const draw = (/** @type {boolean} */ counts) =>
		fill(
			line,
			counts ? texts.authorized(org) : texts.notAuthorized(org),
			" ",
			counts || signed_in ? button(counts) : el("a", {href: signOnAddress(login_url)}, texts.signOn),
		);
	const button = (/** @type {boolean} */ counts) => {
		const wrong = el("span", {class: "wrong", role: "alert"});
		const one = el(
			"button",
			{
				type: "button",
				class: "link",
				click: () =>
					whileBusy(one, () =>
						api(`user/tokens/${token.id}/sso/${org}`, {method: counts ? "DELETE" : "PUT"}).then(
							() => draw(!counts),
							error => fill(wrong, error.message),
						),
					),
			},
			counts ? texts.withdraw : texts.authorize,
		);
		return [one, wrong];
	};
	draw(authorized);
	return line;
}

/** The same for a new token, which is not authorized anywhere yet. @param {Api.Token} token */
function newTokenAuthorizations(token) {
	const place = el("div");
	loadInto(place, async () =>
		(await api("user/sso")).data.map((/** @type {Api.TokenSso} */ one) => authorization(token, {...one, authorized: false})),
	);
	return place;
}

page(t.tokens, async ({user}) => {
	if (user === null) return redirectTo(signInAddress());
	const data = await allPages("user/tokens?per_page=100&include=sso");
	const others = user.auditor && !user.site_admin ? [...OTHERS, "read:site_config"] : OTHERS;
	const [button, place, rows] = tokenManager({path: "user/tokens", login: user.login, others}, data, {
		empty: t.needToken,
		open: data.length === 0 || location.pathname.endsWith("/new"),
		asked: new URLSearchParams(location.search),
		more: token => (token.sso ? token.sso.map(one => authorization(token, one)) : newTokenAuthorizations(token)),
	});
	return [
		accountHeader("tokens"),
		el("div", {class: "title"}, el("h2", null, t.tokens), button),
		place,
		rows,
	];
});
