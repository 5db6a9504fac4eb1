// The layout of every page: header, account menu and keyboard shortcuts. Pages import it from core.js.
import {avatar, masthead, sideMenu} from "./components";
import {
	accountAddress, api, el, fill, icon, language, loadInto, reloadSession, session, showToast, SIGNED_IN, signInAddress,
	translate,
} from "./core";
import {showDialog, showInfo} from "./forms";
import {drawPage} from "./redraw";
import {t} from "../text/core";

/** @import {Child, Session} from "./core" */

export const live = el("div", {class: "live", role: "status", "aria-live": "polite"});

/**
 * Preferences are cookies, so that the gateway can apply them to the next page.
 * @param {string} name @param {string} value
 */
function setPreference(name, value) {
	document.cookie = `packhouse-${name}=${value}; path=/; max-age=31536000; samesite=lax`;
}

/** @param {string} label @param {[string, string][]} choices @param {string} now @param {(value: string) => void} chosen */
export function choice(label, choices, now, chosen) {
	const select = el(
		"select",
		{"aria-label": label, change: () => chosen(select.value)},
		choices.map(([value, text]) => el("option", {value, selected: value === now}, text)),
	);
	return select;
}

/**
 * A select that saves each change immediately. On failure it shows the error and restores the previous value.
 * @param {string} label @param {[string, string][]} choices @param {string} now @param {(value: string) => Promise<any>} save
 * @returns {HTMLElement[]}
 */
export function savedChoice(label, choices, now, save) {
	const wrong = el("span", {class: "wrong", role: "alert"});
	const select = choice(label, choices, now, async value => {
		fill(wrong);
		select.disabled = true;
		try {
			await save(value);
			now = value;
			showToast(t.saved);
		} catch (error) {
			select.value = now;
			fill(wrong, /** @type {Error} */ (error).message);
		}
		select.disabled = false;
		select.focus();
	});
	return [select, wrong];
}

function preferences() {
	const root = document.documentElement;
	return el(
		"div",
		{class: "preferences"},
		el(
			"label",
			null,
			t.language,
			choice(
				t.language,
				[
					["en", "English"],
					["zh", "简体中文"],
				],
				language,
				value => {
					setPreference("language", value);
					location.reload();
				},
			),
		),
		el(
			"label",
			null,
			t.colours,
			choice(
				t.colours,
				[
					["", t.asSystem],
					["light", t.light],
					["dark", t.dark],
				],
				root.dataset.colours ?? "",
				value => {
					setPreference("colours", value);
					root.dataset.colours = value;
				},
			),
		),
	);
}

/** The heading and menu of the user's own settings. @param {string} now */
export function accountHeader(now) {
	/** @param {...string} names @returns {[string, string][]} */
	const entries = (...names) => names.map(name => [`/settings/${name}`, t.accountPages[name]]);
	return [
		masthead(el("h1", null, t.settings)),
		sideMenu(t.settings, `/settings/${now}`, [
			[t.menuGroups.account, entries("profile", "security", "tokens")],
			[t.packages, entries("repositories", "access", "policy", "storage", "retention", "deleted")],
			[t.menuGroups.integrations, entries("hooks", "remotes", "delegations")],
		]),
	];
}

/** A link into the manual. @param {string} section such as "backup.md#encryption" @param {Child} [text] */
export function manualLink(section, text = t.manual) {
	return el("a", {class: "to-manual", href: `/docs/${section}`}, text);
}

/** Turns each page of the manual that a message names into a link. @param {string} text */
export function withManualLinks(text) {
	return text.split(/([a-z-]+\.md\b(?:#[\w-]+)?)/).map((part, i) => (i % 2 ? manualLink(part, part) : part));
}

/** @type {Record<string, string>} the manual's section for each page, by the last one or two segments of its path */
const GUIDES = {
	access: "access.md#reviewing-access",
	admin: "problems.md",
	"admin/orphaned-packages": "access.md#restoring-a-deleted-accounts-packages",
	"admin/packages": "packages.md",
	"admin/settings": "configuration.md",
	"audit-log": "audit-log.md",
	blocks: "bad-image.md",
	delegations: "offboarding.md#delegations",
	deleted: "deleting.md#restoring",
	directories: "ldap.md",
	github: "moving-from-ghcr.md#connecting-to-github",
	groups: "single-sign-on.md#groups",
	hooks: "webhooks.md",
	inventory: "scanner.md#inventory",
	issuers: "single-sign-on.md#setting-up-an-identity-provider",
	jobs: "monitoring.md#background-jobs",
	organizations: "access.md#organizations-and-teams",
	people: "access.md#organizations-and-teams",
	policy: "pull-policies.md",
	profile: "access.md#users",
	remotes: "replication.md#remotes",
	repositories: "access.md#linked-repositories",
	retention: "retention.md",
	robots: "tokens.md#robots-service-accounts",
	roles: "access.md#roles-on-all-packages",
	scanners: "scanner.md",
	security: "scanner.md#vulnerability-reports",
	settings: "access.md",
	"settings/packages": "access.md#permission-to-create-packages",
	"settings/security": "access.md#passwords",
	"settings/storage": "quotas.md",
	"sign-in": "access.md#turning-off-password-sign-in",
	sites: "high-availability.md#second-site",
	sso: "single-sign-on.md#requiring-single-sign-on",
	storage: "retention.md",
	teams: "access.md#organizations-and-teams",
	tokens: "tokens.md",
	"tokens/new": "tokens.md#scopes",
	users: "access.md#users",
};

/** The link to the manual's section about this page, if it has one. */
export function guideLink() {
	const path = location.pathname.replace(/^(.organizations.*)profile$/, "$1organizations").split("/");
	const key = [path.slice(-2).join("/"), path[path.length - 1]].find(one => Object.hasOwn(GUIDES, one));
	// In these paths, the last segment is a name that a user chose.
	const named = /^\/(?!admin$|security$)(orgs\/)?[^/]*$|\/(container\/package|teams|repositories)\/[^/]*$/;
	return key && !named.test(location.pathname) && manualLink(GUIDES[key]);
}

/**
 * Scrolls to the URL's fragment and highlights it. The element did not exist yet when the browser looked for it.
 * @param {(id: string) => string} [fallback] chooses the element for an unknown fragment
 */
export function followHash(fallback = id => id) {
	const id = new URLSearchParams(`id=${location.hash.slice(1)}`).get("id") ?? "";
	const found = document.getElementById(id) ?? document.getElementById(fallback(id));
	document.querySelector(".here")?.classList.remove("here");
	if (id !== "main") found?.classList.add("here");
	found?.scrollIntoView();
	window.onhashchange = () => followHash(fallback);
}

/** The header's links to the main sections. @param {Session} state */
function sections({user}) {
	const now = `/${location.pathname.split("/")[1]}`;
	const link = (/** @type {string} */ href, /** @type {string} */ text) => el("a", {href, "aria-current": href === now && "page"}, text);
	return el(
		"nav",
		{class: "sections", "aria-label": t.sections},
		link("/packages", t.packages),
		user && link("/security", t.security),
		(user?.site_admin || user?.auditor) && link("/admin", t.administration),
		link("/help", t.help),
		link("/docs", t.manual),
	);
}

/** @param {Session} state */
function accountMenu({user, organizations}) {
	const out = async () => {
		try {
			await api("session", {method: "DELETE", anonymous: true});
		} catch (/** @type {any} */ error) {
			// After 401, the session has already ended.
			if (error.status !== 401) return showInfo(t.stillSignedIn, el("p", {role: "alert"}, error.message));
		}
		return location.assign("/");
	};
	return el(
		"details",
		{class: "menu"},
		el("summary", null, user && avatar(user.login), el("span", null, user ? user.login : t.menu), icon("down")),
		el(
			"div",
			null,
			user && [
				el("a", {href: `/${user.login}`}, t.ownPackages),
				organizations.slice(0, 8).map(login => el("a", {href: accountAddress(login)}, login)),
				el("hr"),
				el("a", {href: "/settings/tokens"}, t.tokens),
				el("a", {href: "/settings/profile"}, t.settings),
				el("hr"),
			],
			preferences(),
			user && [el("hr"), el("button", {type: "button", click: out}, t.signOut)],
		),
	);
}

/** @param {Session} state */
function maintenanceBanner({maintenance}) {
	return maintenance !== null &&
		el("p", {class: "notice closed", role: "status"}, t.maintenance, " ", el("bdi", null, maintenance));
}

/** @param {Session} state */
function header(state) {
	const words = location.pathname === "/search" ? (new URLSearchParams(location.search).get("q") ?? "") : "";
	return el(
		"header",
		null,
		el("a", {class: "brand", href: "/"}, icon("box"), "Packhouse"),
		sections(state),
		el(
			"form",
			{class: "search", role: "search", "aria-label": t.searchPackages, action: "/search"},
			icon("find"),
			el("input", {
				id: "search",
				name: "q",
				type: "search",
				placeholder: t.searchPackages,
				"aria-label": t.searchPackages,
				value: words,
				maxlength: "1000",
				autocomplete: "off",
				autocapitalize: "none",
				spellcheck: "false",
				// The form works without suggestions.
				focus: (/** @type {any} */ {target}) =>
					import("./suggestions.js").then(({suggest}) => suggest(target), () => null),
			}),
			el("kbd", null, "/"),
		),
		state.user === null &&
			!["/login", "/setup"].includes(location.pathname) &&
			el("a", {class: "button main", href: signInAddress()}, t.signIn),
		accountMenu(state),
	);
}

/** @param {string} title */
function drawFrame(title) {
	const top = el("div", {class: "top"}),
		main = el("main", {id: "main", tabindex: "-1"});
	document.title = title === "" ? "Packhouse" : `${title} · Packhouse`;
	fill(document.body, el("a", {class: "skip", href: "#main"}, t.skip), top, main, live);
	return {top, main};
}

/**
 * Like page(), but does not wait for the session, which needs the database.
 * @param {string} title @param {() => Promise<Child>} draw
 */
export function staticPage(title, draw) {
	const {top, main} = drawFrame(title);
	fill(top, header(/** @type {Session} */ ({})));
	session.then(state => fill(top, maintenanceBanner(state), header(state))).catch(() => null);
	return loadInto(main, draw);
}

/**
 * Draws the page frame, and then the result of `draw` inside it. Each redraw calls `draw` again.
 * @param {string} title @param {(state: Session) => Promise<Child | Child[]>} draw
 */
export async function page(title, draw) {
	const {top, main} = drawFrame(title);
	let shown = "",
		lost = false;
	await drawPage(async () => {
		if (lost) reloadSession();
		lost = true;
		const state = await session;
		lost = false;
		if (shown === JSON.stringify(state)) return draw(state);
		shown = JSON.stringify(state);
		if (state.user) new BroadcastChannel(SIGNED_IN).postMessage(state.user.login);
		const readOnly = (await translate(state.read_only_reason)) ?? state.read_only;
		fill(
			top,
			maintenanceBanner(state) || state.read_only !== null && el("p", {class: "notice", role: "status"}, readOnly || t.readOnly),
			header(state),
		);
		document.documentElement.classList.toggle("read-only", state.read_only !== null);
		return draw(state);
	});
	// On a narrow screen, navigation scrolls sideways.
	for (const link of main.querySelectorAll("nav > [aria-current]"))
		link.parentElement?.scrollBy(link.getBoundingClientRect().right - innerWidth + 48, 0);
}

// Keyboard shortcuts, unless the user is typing or has disabled them

const KEYS = "packhouse-keys";

function showKeys() {
	const off = localStorage.getItem(KEYS) === "off";
	const box = el("input", {type: "checkbox", checked: !off});
	showDialog(
		t.keys,
		[
			el(
				"dl",
				{class: "keys"},
				t.keyList.map(([key, text]) => [el("dt", null, el("kbd", null, key)), el("dd", null, text)]),
			),
			el("label", null, box, t.keysOn),
		],
		t.close,
		async () => localStorage.setItem(KEYS, box.checked ? "on" : "off"),
	);
}

/** Moves from row to row of the first table. @param {number} step */
function moveRow(step) {
	const rows = /** @type {HTMLElement[]} */ ([...document.querySelectorAll("main [data-row] a.name")]);
	const at = rows.findIndex(row => row.closest("[data-row]")?.contains(document.activeElement));
	rows[Math.min(Math.max(at + step, 0), rows.length - 1)]?.focus();
}

document.addEventListener("keydown", event => {
	const target = /** @type {HTMLElement} */ (event.target);
	if (event.key === "Escape") document.querySelector("details.menu[open]")?.removeAttribute("open");
	if (event.ctrlKey || event.metaKey || event.altKey || target.closest("input, textarea, select, dialog")) return;
	if (event.key !== "?" && localStorage.getItem(KEYS) === "off") return;
	const here = document.activeElement?.closest("[data-row]") ?? /** @type {Element} */ (document.querySelector("main"));
	const act = {
		"/": () => /** @type {HTMLElement | null} */ (document.querySelector(".search input"))?.focus(),
		"?": showKeys,
		j: () => moveRow(1),
		k: () => moveRow(-1),
		c: () => /** @type {HTMLElement | null} */ (here.querySelector(".pull .copy") ?? here.querySelector("button.copy"))?.click(),
	}[event.key];
	if (act) {
		event.preventDefault();
		act();
	}
});

document.addEventListener("click", event => {
	const menu = document.querySelector("details.menu[open]");
	const target = /** @type {Element} */ (event.target);
	if (menu && (!menu.contains(target) || target.closest("button"))) menu.removeAttribute("open");
});
