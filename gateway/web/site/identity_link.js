// /login/link: confirms the link between a provider's identity and the existing account with the same email address,
// or between a GitHub user and the account of whoever asked for it.
import {api, el, fill, nullIfNotFound, page, signInAddress, t, whileBusy} from "./core.js";
import {n} from "../text/identity_link";

/** @param {Api.IdentityRequest} request */
function details({issuer, username, subject, email}) {
	const rows = [
		[n.provider, issuer],
		[n.username, username],
		[n.email, email || null],
		[n.subject, subject],
	];
	return el(
		"dl",
		{class: "card"},
		rows.map(
			([name, value]) =>
				value !== null &&
				el("div", null, el("dt", {class: "quiet"}, name), el("dd", null, el("code", null, el("bdi", null, value)))),
		),
	);
}

/** @param {Api.IdentityRequest} request @param {string} login @param {string | undefined} providerUrl */
function confirmation({issuer, subject}, login, providerUrl) {
	const wrong = el("p", {class: "wrong", role: "alert"});
	const link = async () => {
		await api("session/identity-request", {method: "POST", body: {issuer, subject}});
		// The provider opens a new session, which counts for single sign-on. The gateway validates return_to.
		const next = new URLSearchParams(location.search).get("return_to") ?? "/";
		location.assign(providerUrl ? `${providerUrl}?return_to=${encodeURIComponent(next)}` : "/");
	};
	const button = el(
		"button",
		{type: "button", class: "main wide", click: () => whileBusy(button, link).catch(error => fill(wrong, error.message))},
		n.link(login),
	);
	return [el("p", null, n.warning(login)), wrong, button, el("a", {class: "button wide", href: "/"}, t.cancel)];
}

page(n.title, async ({user, sign_in: ways}) => {
	/** @type {Api.IdentityRequest | undefined} */
	const request = (await api("session/identity-request", {anonymous: true}).catch(nullIfNotFound))?.data;
	if (!request)
		return el(
			"div",
			{class: "empty"},
			el("h1", null, n.expired),
			el("p", null, n.expiredWhy),
			el("a", {class: "button main", href: "/login"}, t.signIn),
		);
	const steps =
		user !== null && request.matches_account
			? confirmation(request, user.login, ways.issuers.find(one => one.issuer === request.issuer)?.url)
			: [
					el("p", null, !request.email ? n.signInAgain : user === null ? n.signInFirst : n.otherAccount(user.login)),
					el("a", {class: "button main wide", href: signInAddress()}, n.signInToConfirm),
					el("p", {class: "quiet"}, n.askAdmin),
				];
	return el("div", {class: "narrow"}, el("div", {class: "card"}, el("h1", null, n.title), details(request), steps));
});
