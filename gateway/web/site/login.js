// /login, and /setup#TOKEN, which sets a password. The token is in the URL fragment so that it appears in no log and no
// Referer header.
import {api, ApiError, el, field, fieldError, icon, notice, onSubmit, page, redirectTo, showDialog, t} from "./core.js";
import {texts} from "../text/login";

/** Accepts only a path on this registry. It checks the normalized path, because "/.//host" becomes "//host". */
function returnAddress() {
	const wanted = new URLSearchParams(location.search).get("return_to") ?? "/";
	const url = URL.canParse(wanted, location.origin) ? new URL(wanted, location.origin) : null;
	return url?.origin === location.origin && /^\/(?!\/)/.test(url.pathname)
		? url.pathname + url.search + url.hash
		: "/";
}

/** @param {string} name @param {Record<string, any>} attributes */
const input = (name, attributes) => el("input", {id: name, name, required: true, ...attributes});

/**
 * @param {string} title @param {any[]} content @param {string} action @param {() => Promise<any>} work
 */
function form(title, content, action, work) {
	const wrong = el("p", {class: "wrong", role: "alert"});
	const button = el("button", {type: "submit", class: "main wide"}, action);
	return onSubmit(el("form", {class: "card"}, el("h1", null, title), content, wrong, button), wrong, work);
}

/** @param {object} body */
async function openSession(body) {
	await api("session", {method: "POST", anonymous: true, body});
	location.assign(returnAddress());
}

/** A second site cannot create a session. @param {string} url */
function signInAtFirstSite(url) {
	const link = el("a", {class: "button wide", href: new URL(`/login${location.search}`, url).href}, url);
	return el("div", {class: "narrow"}, el("div", {class: "card"}, el("h1", null, t.signIn), link));
}

/** @param {import("./core.js").Session} state */
function signIn({sign_in: ways, read_only_reason: reason}) {
	if (reason?.message_code === "read_only_site") return signInAtFirstSite(reason.message_params?.url ?? "");
	const known = new URLSearchParams(location.search).get("login");
	const login = input("login", {
		autocomplete: "username",
		autocapitalize: "none",
		spellcheck: "false",
		value: known,
		autofocus: !known,
	});
	const password = input("password", {type: "password", autocomplete: "current-password", autofocus: Boolean(known)});
	const others = ways.issuers.map(({name, url}) =>
		el(
			"a",
			{class: "button wide", href: `${url}?return_to=${encodeURIComponent(returnAddress())}`},
			t.signInWith(name),
		),
	);
	const usesPasswords = ways.password || ways.directories.length > 0;
	// While passwords are off, the form is one link away, for emergency accounts.
	const folded = !usesPasswords && others.length > 0 && known === null;
	if (folded) {
		const href = `/login?login=&return_to=${encodeURIComponent(returnAddress())}`;
		const providers = el("div", {class: "card"}, el("h1", null, t.signIn), others);
		return el("div", {class: "narrow"}, providers, el("p", {class: "quiet"}, el("a", {href}, texts.emergency)));
	}
	return el(
		"div",
		{class: "narrow"},
		form(
			t.signIn,
			[
				location.hash === "#password-set" && notice("good", texts.passwordSet),
				others,
				others.length > 0 && el("p", {class: "or"}, texts.or),
				field(t.login, login),
				field(t.password, password),
			],
			t.signIn,
			async () => {
				const body = {login: login.value.trim(), password: password.value};
				await openSession(body).catch((/** @type {ApiError} */ error) => {
					if (error.status === 401 && error.code !== "sign_in_suspended") throw new ApiError(t.wrongPassword, 401);
					if (!error.errors?.some(one => one.field === "new_account")) throw error;
					const create = () => openSession({...body, new_account: true});
					showDialog(texts.nameTaken, el("p", null, error.message), texts.newAccount, create);
				});
			},
		),
		el("p", {class: "quiet"}, ways.directories.length > 0 ? texts.directory : ways.password ? texts.noPassword : texts.passwordsOff),
	);
}

/** @param {string} title @param {string} why */
function badLink(title, why) {
	const signInLink = el("a", {class: "button", href: "/login"}, t.signIn);
	return el("div", {class: "empty"}, icon("key"), el("h1", null, title), el("p", null, why), signInLink);
}

/** @param {string} secret */
async function setUp(secret) {
	if (secret === "") return badLink(texts.noSetup, texts.noSetupWhy);
	const checked = await api("password/check", {method: "POST", anonymous: true, body: {setup_token: secret}}).catch(
		error => (error.status === 403 && error.code !== "tls_missing" ? null : Promise.reject(error)),
	);
	if (checked === null) return badLink(texts.usedSetup, texts.usedSetupWhy);
	const {login} = checked.data;
	const first = input("new", {
		name: "password",
		type: "password",
		autocomplete: "new-password",
		minlength: "10",
		maxlength: "256",
		autofocus: true,
	});
	const again = input("again", {type: "password", autocomplete: "new-password"});
	const save = async () => {
		if (first.value !== again.value) throw fieldError("again", t.passwordsDiffer);
		const body = {setup_token: secret, password: first.value, require_strong: true};
		await api("password", {method: "PUT", anonymous: true, body});
		// The link is used up now, so a failed sign-in continues on the sign-in page.
		const opening = api("session", {method: "POST", anonymous: true, body: {login, password: first.value}});
		return redirectTo(await opening.then(() => "/", () => `/login?login=${login}#password-set`));
	};
	const content = [
		field(t.login, input("login", {value: login, readonly: true, autocomplete: "username"})),
		field(t.newPassword, first, texts.passwordRule),
		field(t.passwordAgain, again),
	];
	return el("div", {class: "narrow"}, form(texts.choosePassword, content, texts.setPassword, save));
}

const setup = location.pathname === "/setup";
// Opening another link in the same tab changes only the fragment.
if (setup) addEventListener("hashchange", () => location.reload());
page(setup ? texts.choosePassword : t.signIn, async state => (setup ? setUp(location.hash.slice(1)) : signIn(state)));
