// /settings/profile (name and email address) and /settings/security (password and sessions).
import {
	accountTabs,
	ago,
	api,
	ApiError,
	el,
	fill,
	loadInto,
	page,
	redirectTo,
	showDialog,
	showToast,
	signInAddress,
	t,
	table,
	whileBusy,
} from "./core.js";

/**
 * @param {string} id @param {string} label @param {Record<string, any>} attributes
 * @returns {HTMLElement}
 */
function field(id, label, attributes) {
	return el("div", {class: "field"}, el("label", {for: id}, label), el("input", {id, name: id, ...attributes}));
}

/** @param {any[]} fields @param {string} action @param {(form: FormData) => Promise<any>} work */
function form(fields, action, work) {
	const wrong = el("p", {class: "wrong", role: "alert"}),
		button = el("button", {type: "submit", class: "main"}, action);
	const made = el(
		"form",
		{
			class: "questions",
			submit: (/** @type {Event} */ event) => {
				event.preventDefault();
				fill(wrong);
				whileBusy(button, () => work(new FormData(made))).catch(error => fill(wrong, error.message));
			},
		},
		fields,
		wrong,
		button,
	);
	return made;
}

async function profile() {
	const {data} = await api("user");
	return [
		el("p", {class: "quiet"}, s.profileWhy),
		form(
			[
				field("name", t.name, {value: data.name ?? "", maxlength: "255", autocomplete: "name"}),
				field("email", s.email, {
					type: "email",
					value: data.email ?? "",
					maxlength: "254",
					autocomplete: "email",
				}),
			],
			t.save,
			async said => {
				await api("user", {method: "PATCH", body: Object.fromEntries(said)});
				showToast(t.saved);
			},
		),
	];
}

function password() {
	const made = form(
		[
			field("old", s.oldPassword, {type: "password", required: true, autocomplete: "current-password"}),
			field("new", t.newPassword, {
				type: "password",
				required: true,
				autocomplete: "new-password",
				minlength: "10",
				maxlength: "256",
			}),
			field("again", t.passwordAgain, {type: "password", required: true, autocomplete: "new-password"}),
		],
		s.changePassword,
		async said => {
			if (said.get("new") !== said.get("again")) throw new ApiError(t.passwordsDiffer, 0);
			const body = {old_password: said.get("old"), password: said.get("new")};
			await api("user/password", {method: "PUT", body});
			made.reset();
			showToast(s.passwordChanged);
			drawSessions();
		},
	);
	return made;
}

// Browsers name those that they are like as well: the first that fits here is the one.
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

const sessions = el("div");

function drawSessions() {
	return loadInto(sessions, async () => sessionTable((await api("user/sessions?per_page=100")).data));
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
					await drawSessions();
				}).catch(error => showToast(error.message)),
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
		).then(() => {
			showToast(s.ended);
			drawSessions();
		});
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

const here = location.pathname === "/settings/security" ? "security" : "profile";
page(t.accountPages[here], async ({user}) => {
	if (user === null) return redirectTo(signInAddress());
	const title = [el("div", {class: "title"}, el("h1", null, t.settings)), accountTabs(here)];
	if (here === "profile") return [title, await profile()];
	await drawSessions();
	return [
		title,
		el("h2", null, t.password),
		el("p", {class: "quiet"}, s.passwordWhy),
		password(),
		el("h2", null, s.sessions),
		el("p", {class: "quiet"}, s.sessionsWhy),
		sessions,
	];
});
