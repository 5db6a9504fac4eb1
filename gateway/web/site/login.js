// /login, and /setup#TOKEN, which sets a password. The token is in the URL fragment so that it appears in no log and no
// Referer header.
import {api, ApiError, el, fill, page, t, whileBusy} from "./core.js";

/** Only a path of this registry. "/.//host" becomes "//host", which is none: what counts is the path that comes out. */
function returnAddress() {
	const wanted = new URLSearchParams(location.search).get("return_to") ?? "/";
	const url = URL.canParse(wanted, location.origin) ? new URL(wanted, location.origin) : null;
	return url?.origin === location.origin && /^\/(?!\/)/.test(url.pathname)
		? url.pathname + url.search + url.hash
		: "/";
}

/**
 * @param {string} name @param {string} label @param {Record<string, any>} attributes
 * @returns {[HTMLElement, HTMLInputElement]}
 */
function field(name, label, attributes) {
	const input = el("input", {id: name, name, required: true, ...attributes});
	return [el("div", {class: "field"}, el("label", {for: name}, label), input), input];
}

/**
 * @param {string} title @param {any[]} content @param {string} action @param {() => Promise<void>} work
 */
function form(title, content, action, work) {
	const wrong = el("p", {class: "wrong", role: "alert"});
	const button = el("button", {type: "submit", class: "main wide"}, action);
	return el(
		"form",
		{
			class: "card",
			submit: (/** @type {Event} */ event) => {
				event.preventDefault();
				fill(wrong);
				whileBusy(button, work).catch(error => fill(wrong, error.message));
			},
		},
		el("h1", null, title),
		content,
		wrong,
		button,
	);
}

/** @param {import("./core.js").Session} state */
function signIn({sign_in: ways}) {
	const [login, loginInput] = field("login", t.login, {
		autocomplete: "username",
		autocapitalize: "none",
		spellcheck: "false",
		autofocus: true,
	});
	const [password, passwordInput] = field("password", t.password, {
		type: "password",
		autocomplete: "current-password",
	});
	const others = ways.issuers.map(({name, url}) =>
		el(
			"a",
			{class: "button wide", href: `${url}?return_to=${encodeURIComponent(returnAddress())}`},
			t.signInWith(name),
		),
	);
	return el(
		"div",
		{class: "narrow"},
		form(
			t.signIn,
			[others, others.length > 0 && el("p", {class: "or"}, t.or), login, password],
			t.signIn,
			async () => {
				await api("session", {
					method: "POST",
					anonymous: true,
					body: {login: loginInput.value.trim(), password: passwordInput.value},
				}).catch(error => {
					throw error.status === 401 ? new ApiError(t.wrongPassword, 401) : error;
				});
				location.assign(returnAddress());
			},
		),
		el("p", {class: "quiet"}, t.noPassword),
	);
}

/** @param {string} secret */
function setUp(secret) {
	const [first, firstInput] = field("new", t.newPassword, {
		type: "password",
		autocomplete: "new-password",
		minlength: "10",
		maxlength: "256",
		autofocus: true,
	});
	const [again, againInput] = field("again", t.passwordAgain, {type: "password", autocomplete: "new-password"});
	return el(
		"div",
		{class: "narrow"},
		form(
			t.choosePassword,
			[el("p", {class: "quiet"}, t.passwordRule), first, again],
			t.setPassword,
			async () => {
				if (firstInput.value !== againInput.value) throw new ApiError(t.passwordsDiffer, 0);
				await api("password", {
					method: "PUT",
					anonymous: true,
					body: {setup_token: secret, password: firstInput.value},
				});
				location.replace("/login");
			},
		),
	);
}

const setup = location.pathname === "/setup";
page(setup ? t.choosePassword : t.signIn, async state => {
	if (!setup) return signIn(state);
	const secret = decodeURIComponent(location.hash.slice(1));
	return secret === ""
		? el("div", {class: "empty"}, el("h1", null, t.noSetup), el("p", null, t.noSetupWhy))
		: setUp(secret);
});
