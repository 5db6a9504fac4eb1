// /join#TOKEN: accepts an invitation with a new or an existing account. The token moves from the URL fragment to the
// tab's session storage, so that it survives a sign-in without appearing in any URL.
import {accountAddress, api, el, field, fieldError, icon, nullIfNotFound, onSubmit, page, redirectTo, t} from "./core.js";
import {texts} from "../text/join";

const STORED = "packhouse-invitation";
const RETURN = "?return_to=/join";

if (location.hash.length > 1) {
	sessionStorage.setItem(STORED, location.hash.slice(1));
	history.replaceState(null, "", location.pathname);
}
// Opening another link in the same tab changes only the fragment.
addEventListener("hashchange", () => location.reload());

/** @param {string} action @param {Record<string, any>} [fields] */
const send = (action, fields) =>
	api(`invitation/${action}`, {
		method: "POST",
		anonymous: true,
		body: {invitation_token: sessionStorage.getItem(STORED), ...fields},
	});

/** @param {string} name @param {Record<string, any>} attributes */
const input = (name, attributes) => el("input", {id: name, name, ...attributes});

/** @param {any[]} content @param {string} action @param {() => Promise<string>} work returns the next page */
function form(content, action, work) {
	const wrong = el("p", {class: "wrong", role: "alert"});
	const submit = async () => {
		const next = await work();
		sessionStorage.removeItem(STORED);
		return redirectTo(next);
	};
	return onSubmit(el("form", {class: "content"}, content, wrong, el("button", {type: "submit", class: "main wide"}, action)), wrong, submit, {
		"login.already_exists": t.nameTaken,
		login: t.loginRule,
		"email.already_exists": texts.emailTaken,
	});
}

/** The fields of every new account, and a function that creates it. @param {string | null} username @param {string | null} address */
function profile(username, address) {
	const login = input("login", {required: true, maxlength: "39", autocomplete: "username", autocapitalize: "none", value: username}),
		name = input("name", {maxlength: "255", autocomplete: "name"}),
		email = input("email", {type: "email", maxlength: "254", value: address});
	return {
		fields: [field(t.login, login), field(t.fullName, name), field(texts.email, email)],
		create: (/** @type {Record<string, string | boolean>} */ more) =>
			send("sign-up", {login: login.value.trim(), name: name.value.trim(), email: email.value.trim(), ...more}),
	};
}

/** @param {Api.InvitationOffer} offer */
function withPassword({organization, email}) {
	const {fields, create} = profile(null, email);
	const first = input("password", {type: "password", required: true, autocomplete: "new-password", minlength: "10", maxlength: "256"}),
		again = input("again", {type: "password", required: true, autocomplete: "new-password"});
	return form([fields, field(t.password, first, texts.passwordRule), field(t.passwordAgain, again)], texts.create, async () => {
		if (first.value !== again.value) throw fieldError("again", t.passwordsDiffer);
		const {login} = (await create({password: first.value, require_strong: true})).data;
		// The invitation is used up now, so a failed sign-in or a reload continues on the sign-in page.
		const signIn = `/login?login=${login}&return_to=/${organization}`;
		history.replaceState(null, "", signIn);
		return api("session", {method: "POST", anonymous: true, body: {login, password: first.value}}).then(
			() => accountAddress(organization),
			() => signIn,
		);
	});
}

/** @param {Api.InvitationOffer} offer @param {Api.IdentityRequest} identity @param {{name: string, url: string}} provider */
function withIdentity({organization, email}, {issuer, subject, username}, provider) {
	const {fields, create} = profile(username, email);
	return form([el("p", null, texts.authenticated(provider.name, username ?? subject)), fields], texts.create, async () => {
		await create({issuer, subject});
		return `${provider.url}?return_to=/${organization}`;
	});
}

/** @param {Api.InvitationOffer} offer @param {import("./core.js").Session} state */
async function choices(offer, {user, sign_in: ways}) {
	if (user !== null) return form([], texts.accept(user.login), () => send("accept").then(() => accountAddress(offer.organization)));
	const providers = ways.issuers.filter(({issuer}) => issuer === (offer.required_issuer ?? issuer));
	/** @type {Api.IdentityRequest | undefined} */
	const identity = providers.length > 0 ? (await api("session/identity-request", {anonymous: true}).catch(nullIfNotFound))?.data : undefined;
	const proved = providers.find(({issuer}) => issuer === identity?.issuer);
	return [
		identity && proved
			? withIdentity(offer, identity, proved)
			: [
					providers.map(({name, url}) => el("a", {class: "button wide", href: url + RETURN}, t.signInWith(name))),
					offer.password_sign_up && [providers.length > 0 && el("p", {class: "or"}, texts.or), withPassword(offer)],
				],
		el("p", null, el("a", {href: `/login${RETURN}`}, texts.existing)),
	];
}

page(texts.title, async state => {
	/** @type {Api.InvitationOffer | undefined} */
	const offer = sessionStorage.getItem(STORED)
		? (await send("check").catch(error => (error.status === 403 ? null : Promise.reject(error))))?.data
		: undefined;
	if (!offer)
		return el("div", {class: "empty"}, icon("key"), el("h1", null, texts.invalid), el("p", null, texts.invalidWhy),
			state.user === null && el("a", {class: "button", href: "/login"}, texts.existing));
	return el(
		"div",
		{class: "narrow"},
		el(
			"div",
			{class: "card"},
			el("h1", null, texts.join(offer.organization)),
			el("p", null, texts.invited(offer.inviter, offer.role === "admin"), " ",
				offer.teams.length > 0 && texts.teams((offer.team_names ?? offer.teams).join(", "))),
			offer.role !== "admin" && el("p", {class: "quiet"}, texts.access),
			await choices(offer, state),
		),
	);
});
