// /admin/users: lists, creates and manages users. A new user receives a link with which to set a password.
import {a, admin, adminPage, changeMenu, findField, pageOf, pages} from "./admin.js";
import {ago, choice, command, el, loadInto, session, showDialog, showToast, t, table} from "./core.js";
import {askQuota} from "./quota.js";

/** A link that works once: whoever opens it chooses the password. @param {string} login */
async function showLink(login) {
	const {data} = await admin(`admin/users/${login}/password-setup`, {method: "POST", body: {}});
	await showDialog(
		u.linkFor(login),
		[
			el("p", null, u.linkWhy(Math.round(data.expires_in / 86400))),
			command(`${location.origin}/setup#${data.setup_token}`),
		],
		t.close,
		async () => null,
	);
}

/** @param {string} id @param {string} label @param {Record<string, any>} attributes */
function field(id, label, attributes) {
	return el("div", {class: "field"}, el("label", {for: id}, label), el("input", {id, ...attributes}));
}

function newUser() {
	const fields = el(
		"div",
		{class: "content"},
		field("user-login", t.login, {
			required: true,
			maxlength: "39",
			autocapitalize: "none",
			spellcheck: "false",
		}),
		field("user-email", u.email, {type: "email", maxlength: "254"}),
		field("user-name", t.name, {maxlength: "255"}),
	);
	const value = (/** @type {string} */ name) => fields.querySelector(`#user-${name}`).value.trim();
	showDialog(u.newUser, fields, u.makeUser, () =>
		admin("admin/users", {
			method: "POST",
			body: {login: value("login"), email: value("email") || null, name: value("name") || null},
		}),
	)
		.then(({data}) => showLink(data.login))
		.then(
			() => location.reload(),
			error => showToast(error.message),
		);
}

/** Lists a user's identities at providers, and links another one. @param {string} login */
async function editIdentities(login) {
	const path = `admin/users/${login}/identities`,
		linked = el("div"),
		{issuers} = (await session).sign_in;
	/** @param {Api.Identity} identity */
	const identityRow = ({id, issuer, subject}) => {
		const remove = () => admin(`${path}/${id}`, {method: "DELETE"});
		const click = () =>
			showDialog(u.unlinkQuestion, el("p", null, u.unlinkWhy), t.remove, remove, {danger: true}).then(draw);
		return el(
			"tr",
			null,
			el("td", {class: "wide"}, el("bdi", null, subject), el("span", {class: "about"}, issuer)),
			el("td", {class: "act"}, el("button", {type: "button", click}, t.remove)),
		);
	};
	const draw = () =>
		loadInto(linked, async () => {
			const {data} = await admin(`${path}?per_page=100`);
			return data.length > 0
				? table([u.subject, ["", "act"]], data.map(identityRow))
				: el("p", {class: "quiet"}, u.noIdentity);
		});
	await draw();
	if (issuers.length === 0) return showDialog(u.identitiesOf(login), linked, t.close, async () => null);
	const provider = choice(
			u.provider,
			issuers.map(({issuer}) => [issuer, issuer]),
			"",
			() => null,
		),
		subject = field("identity-subject", u.subject, {required: true, maxlength: "255", spellcheck: "false"});
	await showDialog(
		u.identitiesOf(login),
		[linked, el("p", null, u.identityWarning(login)), provider, subject],
		u.linkIdentity,
		() =>
			admin(path, {
				method: "POST",
				body: {issuer: provider.value, subject: subject.querySelector("input").value.trim()},
			}),
	);
	return showToast(t.saved);
}

/** @param {Api.User} user @returns {[text: string, question: string, why: string, method: string, path: string, danger?: boolean][]} */
function userActions({login, suspended_at, site_admin}) {
	return [
		[u.signOut, u.signOutQuestion(login), u.signOutWhy, "DELETE", `admin/users/${login}/sessions`],
		suspended_at === null
			? [u.suspend, u.suspendQuestion(login), u.suspendWhy, "PUT", `users/${login}/suspended`, true]
			: [u.letIn, u.letInQuestion(login), u.letInWhy, "DELETE", `users/${login}/suspended`],
		site_admin
			? [u.demote, u.demoteQuestion(login), u.demoteWhy, "DELETE", `users/${login}/site_admin`]
			: [u.promote, u.promoteQuestion(login), u.promoteWhy, "PUT", `users/${login}/site_admin`],
	];
}

/** @param {Api.User} user */
function menu(user) {
	return changeMenu(
		user.login,
		user.suspended_at === null &&
			el(
				"button",
				{type: "button", click: () => showLink(user.login).catch(error => showToast(error.message))},
				u.passwordLink,
			),
		el(
			"button",
			{
				type: "button",
				click: () =>
					askQuota(`users/${user.login}`, admin).then(
						() => showToast(t.saved),
						error => showToast(error.message),
					),
			},
			u.quota,
		),
		el("button", {type: "button", click: () => editIdentities(user.login)}, u.identities),
		userActions(user).map(([text, question, why, method, path, danger]) =>
			el(
				"button",
				{
					type: "button",
					click: () =>
						showDialog(question, el("p", null, why), text, () => admin(path, {method, body: {}}), {
							danger,
						}).then(() => location.reload()),
				},
				text,
			),
		),
	);
}

/** @param {Api.User} user */
function row(user) {
	const about = [user.name, user.email]
		.filter(Boolean)
		.flatMap((text, at) => [at > 0 && " · ", el("bdi", null, text)]);
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			el("a", {class: "name", href: `/${user.login}`}, user.login),
			about.length > 0 && el("span", {class: "about"}, about),
		),
		el(
			"td",
			null,
			user.site_admin && el("span", {class: "mark"}, u.siteAdmin),
			user.suspended_at !== null &&
				el("span", {class: "soon"}, u.suspended, ago(user.suspended_at, "short")),
		),
		el("td", {class: "time"}, ago(user.created_at, "short")),
		el("td", {class: "act"}, menu(user)),
	);
}

adminPage(async () => {
	const {data, next} = await pageOf("admin/users", ["q"]);
	return [
		el(
			"div",
			{class: "tools"},
			findField(u.findUser),
			el("button", {type: "button", class: "main", click: newUser}, u.newUser),
		),
		data.length > 0
			? table([t.login, a.state, [u.since, "time"], ["", "act"]], data.map(row))
			: el("p", {class: "lead"}, u.noUser),
		pages(next),
	];
});
