// The shared layout of the administration pages. A site admin first elevates the session, which grants administrative
// permissions for a limited time. An auditor gets the same pages without their actions.
import {api, ApiError, badge, changeDialog, el, field, fill, icon, list, masthead, notFoundPage, page, pager, redirectTo, redraw, showDialog, showInfo, sideMenu, signInAddress, t, whileBusy} from "./core.js";
import {a} from "../text/admin";

export {a};

const asked = new URLSearchParams(location.search);

// This is kept in the document, because a page can contain several copies of this module.
const auditing = () => document.body.classList.contains("auditing");

/** Omits an action that site admins have even in read-only mode. @param {any} action */
export function unlessAuditor(action) {
	return auditing() ? null : action;
}

/** Shows an auditor the settings that site admins see in a form. @param {string} title @param {() => any} load */
export function auditorDetails(title, load) {
	const show = async () => showInfo(title, el("pre", {tabindex: "0"}, JSON.stringify(await load(), null, 2)));
	return auditing() && menuItem(t.details, show);
}

/** The pages below /admin and their titles, in groups. @type {[string, [string, string][]][]} */
const MENU = [
	[t.menuGroups.operations, [
		["/admin", a.health], ["/admin/jobs", a.jobs], ["/admin/settings", a.effectiveSettings],
		["/admin/scanners", a.scanners], ["/admin/sites", a.sites], ["/admin/audit-log", a.auditLog],
	]],
	[t.menuGroups.access, [["/admin/users", a.users], ["/admin/organizations", a.organizations],
		["/admin/access", t.accountPages.access], ["/admin/delegations", t.accountPages.delegations]]],
	[t.menuGroups.signIn, [["/admin/sign-in", a.signIn], ["/admin/github", "GitHub"], ["/admin/issuers", a.issuers], ["/admin/directories", a.directories], ["/admin/groups", a.groups]]],
	[t.packages, [["/admin/packages", a.allPackages], ["/admin/security", t.security], ["/admin/blocks", a.blocks],
		["/admin/orphaned-packages", a.orphans]]],
	[t.menuGroups.integrations, [["/admin/remotes", t.accountPages.remotes], ["/admin/hooks", t.accountPages.hooks]]],
];

/** @param {HTMLInputElement} password */
const elevate = password =>
	api("session/elevation", {method: "POST", body: password.value === "" ? {} : {password: password.value}});

function passwordField() {
	return el("input", {id: "confirm", type: "password", autocomplete: "current-password", autofocus: true});
}

/**
 * The alternative to the password: links that ask a provider to authenticate the user again. GitHub cannot.
 * @param {import("./core.js").Session} state @param {string | null} target
 */
function reauthentication({user, sign_in: ways}, target) {
	const query = new URLSearchParams({prompt: "login", return_to: location.pathname + location.search});
	const providers = ways.issuers.filter(one => !one.github);
	return [
		providers.map(({name, url}) =>
			el("a", {class: "button wide", target, href: `${url}?${query}`}, t.signInWith(name)),
		),
		user?.elevation?.auth_time_missing &&
			el("p", {class: "quiet"}, (providers.length > 0 ? a.noAuthTime : a.githubPassword)(user.login)),
	];
}

/**
 * api() for site admin requests. If the elevation has expired, it asks for the password and retries.
 * @type {typeof api}
 */
export async function admin(path, options) {
	try {
		return await api(path, options);
	} catch (error) {
		if (!(error instanceof ApiError) || error.status !== 403) throw error;
		const state = (await api("session")).data;
		if (state.user?.elevation?.expires_at !== null) throw error;
		const password = passwordField();
		await showDialog(
			a.confirm,
			[el("label", {for: "confirm"}, t.password), password, reauthentication(state, "_blank")],
			a.confirmIt,
			() => elevate(password),
		);
		return api(path, options);
	}
}

/** The URL of the list's first page, with changed parameters. @param {Record<string, string>} changes */
export function address(changes) {
	const query = new URLSearchParams(location.search);
	query.delete("after");
	for (const [key, value] of Object.entries(changes)) value === "" ? query.delete(key) : query.set(key, value);
	return `${location.pathname}${query.size > 0 ? `?${query}` : ""}`;
}

/**
 * Loads a page of a list with cursors.
 * @param {string} path @param {string[]} filters in the address and the request
 * @param {Record<string, string>} [more] only in the request
 */
export function pageOf(path, filters, more) {
	const query = new URLSearchParams({after: asked.get("after") ?? "", per_page: "30", ...more});
	for (const name of filters) if (asked.get(name)) query.set(name, asked.get(name) ?? "");
	return list(`${path}?${query}`, 30);
}

/** @param {string | null} next */
export function pages(next) {
	return pager(asked.get("after") ? address({}) : null, next && address({after: decodeURIComponent(next)}));
}

/** @param {string} label */
export function findField(label) {
	return el(
		"form",
		{class: "find"},
		el("input", {
			type: "search",
			name: "q",
			maxlength: "128",
			"aria-label": label,
			placeholder: label,
			value: asked.get("q") ?? "",
		}),
		asked.has("sort") && el("input", {type: "hidden", name: "sort", value: asked.get("sort")}),
	);
}

/**
 * The menu of actions for one row.
 * @param {string} name @param {...(import("./core.js").Child | import("./core.js").Child[])} choices
 */
export function changeMenu(name, ...choices) {
	if (auditing()) return null;
	return el(
		"details",
		{class: "menu"},
		el("summary", {"aria-label": a.manage(name)}, a.change, icon("down")),
		el("div", null, choices),
	);
}

/** A button for changeMenu(). @param {string} text @param {() => Promise<any>} work */
export function menuItem(text, work) {
	return el("button", {type: "button", click: () => work()}, text);
}

/** @param {"users" | "organizations"} kind @param {string} login */
export async function renameAccount(kind, login) {
	const [maxlength, rule] = kind === "users" ? ["39", t.loginRule] : ["255", t.organizationRule];
	const input = el("input", {id: "new-login", name: "login", required: true, maxlength, spellcheck: "false", value: login});
	await changeDialog(
		a.renameTitle(login),
		field(a.newName, input, a.renameWhy),
		a.renameIt,
		() => ({method: "PATCH", path: `admin/${kind}/${login}`, body: {login: input.value.trim()}}),
		{call: admin, errors: {"login.already_exists": t.nameTaken, login: rule}},
	);
	location.assign(address({q: input.value.trim()}));
}

/** Elevates the session and draws the page again. @param {import("./core.js").Session} state */
export function elevationForm(state) {
	const needsPassword = state.user?.elevation?.needs_password,
		password = passwordField(),
		wrong = el("p", {class: "wrong", role: "alert"}),
		button = el("button", {type: "submit", class: "main wide"}, a.confirmIt);
	password.required = true;
	return el(
		"div",
		{class: "narrow"},
		el(
			"form",
			{
				class: "card",
				submit: (/** @type {Event} */ event) => {
					event.preventDefault();
					fill(wrong);
					whileBusy(button, async () => {
						await elevate(password);
						redraw();
					}).catch(error => fill(wrong, error.message));
				},
			},
			el("h1", null, a.confirm),
			el("p", {class: "quiet"}, a.confirmWhy),
			needsPassword && el("div", {class: "field"}, el("label", {for: "confirm"}, t.password), password),
			wrong,
			button,
			needsPassword && reauthentication(state, null),
		),
	);
}

/** Clicks a button if the URL has this fragment, so that other pages can link to its dialog. @param {string} hash @param {HTMLElement} button */
export function openedBy(hash, button) {
	if (auditing()) return null;
	if (location.hash === hash) {
		history.replaceState(null, "", location.pathname + location.search);
		button.click();
	}
	return button;
}

/**
 * Draws the administration page for the current URL.
 * @param {(state: import("./core.js").Session, mayChange: boolean) => Promise<any>} draw
 */
export function adminPage(draw) {
	const name = new Map(MENU.flatMap(([, entries]) => entries)).get(location.pathname);
	page(`${name} · ${a.title}`, async state => {
		const {user} = state;
		if (user === null) return redirectTo(signInAddress());
		if (!user.elevation && !user.auditor) return notFoundPage();
		document.body.classList.toggle("auditing", !user.elevation);
		if (user.elevation?.expires_at === null && user.elevation.needs_password) return elevationForm(state);
		if (user.elevation?.expires_at === null) await api("session/elevation", {method: "POST", body: {}});
		return [
			masthead(el("h1", null, a.title, auditing() && [" ", badge(a.auditing)])),
			sideMenu(a.title, location.pathname, MENU),
			await draw(state, !auditing() && state.read_only === null),
		];
	});
}
