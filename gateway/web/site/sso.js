// /organizations/ORG/settings/sso: an organization's identity provider, single sign-on requirement and authorized
// tokens.
import {ago, api, ApiError, command, confirmDialog, el, nullIfNotFound, providersOf, savedChoice, session, showDialog, t, table} from "./core.js";
import {limitChoice, numbered, org, organizationPage, pages, rule} from "./organization";
import {texts} from "../text/sso";

/** @typedef {import("./organization.js").Scene} Scene */

const path = `orgs/${org}/sso`;
const authorizations = `orgs/${org}/credential-authorizations`;

/** The first page of tokens is included with the issuer. */
const load = async () => {
	const [found, later, {sign_in}] = await Promise.all([
		api(`${path}?include=authorized_tokens`).catch(nullIfNotFound),
		new URLSearchParams(location.search).has("page") ? numbered(authorizations, 100) : null,
		session,
	]);
	const named = found?.data;
	return {named, tokens: later?.data ?? named?.authorized_tokens, issuers: providersOf(sign_in)};
};

/**
 * Asks before a change for which the server reports no effect. If the user cancels, it rejects with an empty message.
 * @param {string} title @param {string} why @param {() => Promise<unknown>} send
 */
function ask(title, why, send) {
	return new Promise((resolve, reject) => {
		const cancelled = () => reject(new ApiError("", 0));
		showDialog(title, el("p", null, why), t.save, send, {danger: true, cancelled}).then(resolve);
	});
}

/** @param {Api.OrganizationSso | null} named @param {{name: string, issuer: string}[]} issuers */
function issuerChoice(named, issuers) {
	if (issuers.length === 0 && !named) return texts.noIssuers;
	/** @type {[string, string][]} */
	const choices = issuers.map(one => [one.issuer, one.name]);
	if (named && !issuers.some(one => one.issuer === named.issuer)) choices.push([named.issuer, named.issuer]);
	return savedChoice(texts.issuer, [["", texts.noIssuer], ...choices], named?.issuer ?? "", async issuer => {
		const send = () => (issuer === "" ? api(path, {method: "DELETE"}) : api(path, {method: "PUT", body: {issuer}}));
		await (named?.authorized_tokens_count ? ask(texts.issuer, texts.issuerWhy, send) : send());
	});
}

/** @param {Api.CredentialAuthorization} token @param {Scene} scene */
function row(token, {mayChange}) {
	const send = () => api(`${authorizations}/${token.credential_id}`, {method: "DELETE"});
	const withdraw = () => confirmDialog(`${texts.withdraw}?`, texts.withdrawWhy(token.login), texts.withdraw, send);
	return el(
		"tr",
		{"data-row": true},
		el("td", null, el("a", {class: "name", href: `/${token.login}`}, token.login)),
		el(
			"td",
			{class: "wide"},
			el(
				"span",
				{class: "about"},
				el("bdi", null, token.authorized_credential_note),
				" ",
				el("code", null, `…${token.token_last_eight}`),
			),
		),
		el("td", {class: "time", "data-label": texts.authorized}, ago(token.credential_authorized_at)),
		el(
			"td",
			{class: "time", "data-label": t.use},
			token.credential_accessed_at ? ago(token.credential_accessed_at) : t.never,
		),
		el("td", {class: "act"}, mayChange && el("button", {type: "button", click: withdraw}, texts.withdraw)),
	);
}

organizationPage("sso", load, ({named, tokens, issuers}, scene) => [
	null,
	rule(texts.issuer, texts.issuerWhy, issuerChoice(named, issuers)),
	named && [
		rule(
			texts.required,
			texts.requiredWhy,
			savedChoice(texts.required, Object.entries(texts.requiredChoices), String(named.required), value => {
				const send = () => api(`orgs/${org}`, {method: "PATCH", body: {sso_required: value === "true"}});
				return value === "true" ? ask(texts.required, texts.requiredWhy, send) : send();
			}),
		),
		rule(texts.age, texts.ageWhy, limitChoice(texts.age, "max_sign_in_age", named.max_sign_in_age)),
		rule(texts.address, "", command(named.login_url)),
		el(
			"section",
			{class: "part"},
			el("h2", null, texts.tokens),
			tokens.length > 0
				? table(
						[[texts.person], [texts.token], [texts.authorized, "time"], [t.use, "time"], ["", "act"]],
						tokens.map((/** @type {Api.CredentialAuthorization} */ one) => row(one, scene)),
					)
				: el("p", {class: "quiet"}, texts.noTokens),
			pages(Math.ceil(named.authorized_tokens_count / 100)),
		),
	],
]);
