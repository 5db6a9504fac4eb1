// /settings/profile (name and email address) and /settings/security (password, second factor and sessions).
import {
	accountHeader,
	ago,
	api,
	card,
	el,
	field,
	fieldError,
	guardUnsaved,
	loadInto,
	onSubmit,
	page,
	redirectTo,
	showDialog,
	showToast,
	signInAddress,
	t,
	table,
	whileBusy,
} from "./core.js";
import {allPages} from "./paging";
import {editedValues} from "./edits";
import {groupsOf} from "./identity_groups";
import {twoFactorCard} from "./two_factor";
import {s} from "../text/account";

/** @param {string} id @param {string} label @param {Record<string, any>} attributes */
const input = (id, label, attributes) => field(label, el("input", {id, name: id, ...attributes}));

/**
 * @param {any[]} fields @param {string} action @param {(form: FormData) => Promise<any>} work
 * @param {import("./core.js").ErrorTexts} errors
 */
function form(fields, action, work, errors) {
	const wrong = el("p", {class: "wrong", role: "alert"});
	const made = el("form", {class: "questions"}, fields, wrong, el("button", {type: "submit", class: "main"}, action));
	return onSubmit(made, wrong, () => work(new FormData(made)), errors);
}

async function profile() {
	const {data} = await api("user");
	let dirty = false;
	/** @type {any} */
	const made = form(
		[
			input("name", t.fullName, {value: data.name ?? "", autocomplete: "name"}),
			input("email", s.email, {type: "email", value: data.email ?? "", maxlength: "254", autocomplete: "email"}),
		],
		t.save,
		async () => {
			await api("user", {method: "PATCH", body: editedValues({name: made.querySelector("#name"), email: made.querySelector("#email")})});
			dirty = false;
			showToast(t.saved);
		},
		{"email.already_exists": s.emailTaken},
	);
	made.addEventListener("input", () => (dirty = true));
	guardUnsaved(() => dirty && made.isConnected);
	return card(t.accountPages.profile, [el("p", {class: "quiet"}, s.profileWhy), made]);
}

function password() {
	const made = form(
		[
			input("old", s.oldPassword, {type: "password", required: true, autocomplete: "current-password"}),
			input("new", t.newPassword, {
				"data-field": "password",
				type: "password",
				required: true,
				autocomplete: "new-password",
				minlength: "10",
				maxlength: "256",
			}),
			input("again", t.passwordAgain, {type: "password", required: true, autocomplete: "new-password"}),
		],
		s.changePassword,
		async said => {
			if (said.get("new") !== said.get("again")) throw fieldError("again", t.passwordsDiffer);
			const body = {old_password: said.get("old"), password: said.get("new"), require_strong: true};
			await api("user/password", {method: "PUT", body});
			made.reset();
			showToast(s.passwordChanged);
		},
		{"old.403": s.wrongPassword},
	);
	return made;
}

// User agents also name the browsers that they are compatible with, so the first match decides.
const BROWSERS = {
	Edge: /\bEdg/,
	Opera: /\bOPR\//,
	Firefox: /\bFirefox\//,
	Chrome: /Chrom(e|ium)\//,
	Safari: /\bSafari\//,
};
const SYSTEMS = {
	Android: /Android/,
	iOS: /iPhone|iPad/,
	Windows: /Windows/,
	macOS: /Mac OS X/,
	Linux: /Linux|X11/,
};

/** @param {string} agent @param {Record<string, RegExp>} names */
function firstMatch(agent, names) {
	return Object.entries(names).find(([, pattern]) => pattern.test(agent))?.[0];
}

/** @param {string} agent */
function browserOf(agent) {
	const name = firstMatch(agent, BROWSERS),
		system = firstMatch(agent, SYSTEMS);
	return name && system ? s.onSystem(name, system) : (name ?? (agent.slice(0, 80) || s.unknownBrowser));
}

/** @param {Api.Session} session */
function row(session) {
	const end = el(
		"button",
		{
			type: "button",
			click: () =>
				whileBusy(end, async () => {
					await api(`user/sessions/${session.id}`, {method: "DELETE"});
					showToast(s.ended);
				}),
		},
		s.end,
	);
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			el("span", {class: "name", title: session.user_agent}, browserOf(session.user_agent)),
		),
		el("td", null, session.address),
		el("td", {class: "time", "data-label": s.signedIn}, ago(session.created_at)),
		el("td", {class: "time minor"}, session.last_used_at && ago(session.last_used_at)),
		el("td", {class: "act"}, session.current ? el("span", {class: "quiet"}, s.thisOne) : end),
	);
}

async function signOutEverywhere() {
	const endAll = () => api("user/sessions", {method: "DELETE"});
	await showDialog(s.signOutAllTitle, el("p", null, s.signOutAllWhy), s.signOutAll, endAll, {danger: true});
	location.assign("/login");
}

/** @param {Api.Session[]} all */
function sessionTable(all) {
	const others = all.filter(one => !one.current);
	const endOthers = () =>
		showDialog(
			s.endOthersTitle,
			el("p", null, s.endOthersWhy),
			s.endOthers,
			async () => {
				for (const {id} of others)
					await api(`user/sessions/${id}`, {method: "DELETE"}).catch(error => {
						if (error.status !== 404) throw error; // it has ended by itself
					});
			},
			{danger: true},
		).then(() => showToast(s.ended));
	return [
		table(
			[
				s.browser,
				s.address,
				[s.signedIn, "time"],
				[s.lastUse, "time"],
				el("th", {class: "act"}, el("span", {class: "away"}, s.end)),
			],
			all.map(row),
		),
		el(
			"div",
			{class: "below"},
			others.length > 1 && [el("button", {type: "button", click: endOthers}, s.endOthers), " "],
			el("button", {type: "button", click: signOutEverywhere}, s.signOutAll),
		),
	];
}

/** Loads the user's identities when the section is opened. */
function ownGroups() {
	const list = el("div");
	const load = async () => {
		/** @type {Api.Identity[]} */
		const linked = (await api("user/identities?per_page=100")).data.filter((/** @type {Api.Identity} */ one) => one.issuer);
		return linked.length > 0 ? linked.map(one => el("div", null, el("p", null, one.issuer), groupsOf(one))) : el("p", {class: "quiet"}, s.noIdentity);
	};
	return el("details", {toggle: () => loadInto(list, load)}, el("summary", null, s.showGroups), list);
}

const here = location.pathname === "/settings/security" ? "security" : "profile";
page(t.accountPages[here], async ({user, sign_in: ways}) => {
	if (user === null) return redirectTo(signInAddress());
	const title = accountHeader(here);
	if (here === "profile") return [title, await profile()];
	const sessions = el("div");
	const github = ways.issuers.find(one => one.github);
	const [{data: {has_password}}, identities, twoFactor] = await Promise.all([
		api("user"),
		github && api("user/identities?per_page=100"),
		twoFactorCard(user.login),
		loadInto(sessions, async () => sessionTable(await allPages("user/sessions?per_page=100"))),
	]);
	const linked = identities?.data.find((/** @type {Api.Identity} */ one) => one.issuer === github?.issuer);
	const link = el("a", {class: "button", href: `${github?.url}?account=link&return_to=/settings/security`}, s.linkGitHub);
	return [
		title,
		card(t.password, [
			el("p", {class: "quiet"}, !ways.password ? s.passwordsOff : has_password ? s.passwordWhy : s.noPassword),
			has_password && password(),
		]),
		// A second factor protects only local and LDAP passwords.
		(has_password || ways.directories.length > 0) && twoFactor,
		github && card("GitHub", linked ? el("p", null, s.linked(linked.subject)) : [el("p", {class: "quiet"}, s.linkGitHubWhy), link]),
		card(s.sessions, [el("p", {class: "quiet"}, s.sessionsWhy), sessions]),
		card(s.groups, ownGroups()),
	];
});
