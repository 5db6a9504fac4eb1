// /login/device: the user enters the code that `packhouse login` shows, and approves or denies the login.
import {
	ago, api, el, field, fill, notice, onSubmit, page, redirectTo, signInAddress, signOnAddress, t,
} from "./core.js";
import {texts} from "../text/device";

const SAVED_CODE = "packhouse-device-code"; // keeps the code during an organization's single sign-on
const place = el("div", {class: "narrow"});

/** @param {string} user_code @param {string} [decision] @returns {Promise<Api.DeviceLogin>} */
async function review(user_code, decision) {
	return (await api("session/device-login", {method: "POST", body: {user_code, decision}})).data;
}

/** @param {string} title @param {any[]} content @param {() => Promise<any>} [submit] */
function show(title, content, submit) {
	const heading = el("h1", {tabindex: "-1"}, title),
		wrong = el("p", {class: "wrong", role: "alert"}),
		card = el(submit ? "form" : "div", {class: "card"}, heading, content, wrong);
	fill(place, submit ? onSubmit(card, wrong, submit) : card);
	heading.focus();
}

/** @param {string} login @param {string} code */
async function showRequest(login, code) {
	const {scopes, addresses, token_lifetime, organization_lifetimes = {}} = await review(code);
	const after = (/** @type {number} */ seconds) => ago(new Date(Date.now() + seconds * 1000).toISOString());
	/** @type {Api.TokenSso[]} */
	const organizations = (await api("user/sso")).data;
	const rows = [
		[t.login, login],
		[texts.address, addresses.join(", ")],
		[texts.scopes, scopes.map(name => el("div", null, el("code", null, name), " ", texts.scope[name]))],
		[t.end, after(token_lifetime)],
		...Object.entries(organization_lifetimes).map(([org, seconds]) => [texts.expiresFor(org), after(seconds)]),
		[texts.authorized, organizations.flatMap(one => (one.signed_in ? one.organization : [])).join(", ")],
	].filter(([, value]) => value.length !== 0);
	const click = () => sessionStorage.setItem(SAVED_CODE, code);
	let decision = "deny";
	const button = (/** @type {"approve" | "deny"} */ value, /** @type {string} */ style) =>
		el("button", {type: "submit", class: style, click: () => (decision = value)}, texts[value]);
	const content = [
		el("dl", {class: "card"}, rows.map(([name, value]) =>
			el("div", null, el("dt", {class: "quiet"}, name), el("dd", null, value)))),
		organizations.map(({organization, signed_in, login_url}) => !signed_in && [
			el("p", null, texts.needsSignOn(organization)),
			el("a", {class: "button wide", href: signOnAddress(login_url), click}, texts.signOn(organization)),
		]),
		notice("warning", texts.warning),
		button("approve", "main wide"),
		button("deny", "wide"),
	];
	show(texts.question, content, async () => {
		const sent = decision;
		await review(code, sent);
		if (sent === "deny") return show(texts.denied, [el("p", null, texts.deniedWhy)]);
		show(texts.approved, [el("p", null, texts.approvedWhy), el("a", {href: "/settings/tokens"}, t.tokens)]);
	});
}

page(texts.title, async ({user}) => {
	if (user === null) return redirectTo(signInAddress());
	const saved = sessionStorage.getItem(SAVED_CODE);
	sessionStorage.removeItem(SAVED_CODE);
	const input = el("input", {
		id: "user_code", value: saved, required: true, autofocus: true, maxlength: "32", placeholder: "XXXX-XXXX",
		autocomplete: "off", autocapitalize: "characters", spellcheck: "false",
	});
	// Input methods can produce full-width letters.
	const submit = () => showRequest(user.login, input.value.normalize("NFKC"));
	const next = el("button", {type: "submit", class: "main wide"}, texts.next);
	show(texts.title, [field(texts.code, input, texts.codeWhy), next], submit);
	if (saved) await submit().catch(() => null); // the form stays, and submitting it shows the error
	return place;
});
