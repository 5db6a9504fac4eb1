// /admin/users: lists, creates and manages users. A new user receives a link with which to set a password.
import {stateBadge} from "./account_state";
import {accountPage, sortHeading, usageCells, usageHeadings} from "./account_usage";
import {a, admin, adminPage, changeMenu, findField, menuItem, openedBy, renameAccount} from "./admin";
import {ago, badge, changeDialog, choice, command, confirmDialog, el, field, loadInto, providersOf, session, showDialog, showToast, t, table, withAvatar} from "./core.js";
import {groupsOf} from "./identity_groups";
import {askQuota} from "./quota";
import {u} from "../text/users";

/** Creates and shows a single-use link for setting the user's password. @param {string} login */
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

function newUser() {
	const login = el("input", {id: "user-login", name: "login", required: true, maxlength: "39", autocapitalize: "none", spellcheck: "false"}),
		email = el("input", {id: "user-email", name: "email", type: "email", maxlength: "254"}),
		name = el("input", {id: "user-name", name: "name", maxlength: "255"});
	showDialog(
		u.newUser,
		[field(t.login, login), field(u.email, email), field(t.fullName, name)],
		u.makeUser,
		() =>
			admin("admin/users", {
				method: "POST",
				body: {login: login.value.trim(), email: email.value.trim() || null, name: name.value.trim() || null},
			}),
		{errors: {"login.already_exists": t.nameTaken, login: t.loginRule, "email.already_exists": u.emailTaken}},
	)
		.then(async ({data}) => ((await session).sign_in.password ? showLink(data.login) : undefined));
}

/** @param {string} login */
async function deleteUser(login) {
	const change = {method: "DELETE", path: `admin/users/${login}`};
	await changeDialog(u.deleteQuestion(login), u.deleteWhy, u.delete, change, {name: login, call: admin});
}

/** @param {string} login */
async function resetTwoFactor(login) {
	const reset = () => admin(`admin/users/${login}/two-factor`, {method: "DELETE"});
	await confirmDialog(u.resetTwoFactor, u.resetTwoFactorWhy(login), u.resetTwoFactor, reset);
}

/** @param {string} login */
async function signOut(login) {
	const send = () => admin(`admin/users/${login}/sessions`, {method: "DELETE"});
	await showDialog(u.signOutQuestion(login), el("p", null, u.signOutWhy), u.signOut, send);
}

/** The name is editable, so that a former name can be released too. @param {string} login */
async function releaseUsername(login) {
	const name = el("input", {id: "released", required: true, maxlength: "39", spellcheck: "false", value: login});
	const release = () => admin(`admin/usernames/${encodeURIComponent(name.value.trim())}`, {method: "DELETE"});
	await showDialog(u.release, [el("p", null, u.releaseWhy), field(t.login, name)], u.release, release, {danger: true});
}

/** Lists a user's identities at providers, and links another one. @param {string} login */
async function editIdentities(login) {
	const path = `admin/users/${login}/identities`,
		linked = el("div"),
		issuers = providersOf((await session).sign_in);
	/** @param {Api.Identity} identity */
	const identityRow = identity => {
		const {id, issuer, subject} = identity;
		const remove = () => admin(`${path}/${id}`, {method: "DELETE"});
		const click = () =>
			showDialog(u.unlinkQuestion, el("p", null, u.unlinkWhy), t.remove, remove, {danger: true}).then(draw);
		return el(
			"tr",
			null,
			el("td", {class: "wide"}, el("bdi", null, subject), el("span", {class: "about"}, issuer), groupsOf(identity)),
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
		subject = field(u.subject, el("input", {id: "identity-subject", required: true, maxlength: "255", spellcheck: "false"}));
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

/** @param {Api.AccountUsage} user @returns {[text: string, question: string, why: string | null, method: string, path: string, danger?: boolean][]} */
function userActions({login, suspended_at, site_admin, auditor}) {
	return [
		suspended_at === null
			? [u.suspend, u.suspendQuestion(login), u.suspendWhy, "PUT", `users/${login}/suspended`, true]
			: [u.letIn, u.letInQuestion(login), u.letInWhy, "DELETE", `users/${login}/suspended`],
		site_admin
			? [u.demote, u.demoteQuestion(login), null, "DELETE", `users/${login}/site_admin`]
			: [u.promote, u.promoteQuestion(login), u.promoteWhy, "PUT", `users/${login}/site_admin`],
		auditor
			? [u.removeAuditor, u.removeAuditorQuestion(login), null, "DELETE", `users/${login}/auditor`]
			: [u.addAuditor, u.addAuditorQuestion(login), u.addAuditorWhy, "PUT", `users/${login}/auditor`],
	];
}

/** Admins cannot suspend, demote or delete themselves. @param {Api.AccountUsage} user @param {boolean} self */
function menu(user, self) {
	const {login} = user;
	return changeMenu(
		login,
		user.suspended_at === null && menuItem(u.passwordLink, () => showLink(login)),
		!self && user.two_factor_authentication && menuItem(u.resetTwoFactor, () => resetTwoFactor(login)),
		menuItem(a.quota, () => askQuota(`users/${login}`, admin)),
		menuItem(u.identities, () => editIdentities(login)),
		menuItem(a.rename, () => renameAccount("users", login)),
		menuItem(u.release, () => releaseUsername(login)),
		menuItem(u.signOut, () => signOut(login)),
		!self &&
			userActions(user).map(([text, question, why, method, path, danger = false]) =>
				menuItem(text, async () => {
					await changeDialog(question, why, text, {method, path, body: {}}, {call: admin, danger});
				}),
			),
		!self && menuItem(a.delete, () => deleteUser(login)),
	);
}

/** @param {Api.AccountUsage} user @param {boolean} self */
function row(user, self) {
	const about = [user.name, user.email]
		.filter(Boolean)
		.flatMap((text, at) => [at > 0 && " · ", el("bdi", null, text)]);
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			withAvatar(
				user.login,
				el("a", {class: "name", href: `/${user.login}`}, user.login),
				about.length > 0 && el("span", {class: "about"}, about),
				el("div", null, el("a", {href: `/admin/access?user=${user.login}`}, u.accessAndTokens)),
			),
		),
		el(
			"td",
			null,
			user.site_admin && badge(u.siteAdmin, "good", "shield"),
			user.site_admin_mapped && [" ", badge(t.byGroup, "", undefined, t.byGroupWhy)],
			user.two_factor_authentication && [" ", badge("2FA", "good", "key", u.twoFactor)],
			user.auditor && [" ", badge(u.auditor, "", "find")],
			user.auditor_mapped && [" ", badge(t.byGroup, "", undefined, t.byGroupWhy)],
			stateBadge(user),
			user.suspended_at !== null && el("div", {class: "quiet"}, ago(user.suspended_at, "short")),
		),
		usageCells(user),
		el("td", {class: "time", "data-label": u.lastSignIn}, user.last_sign_in_at && ago(user.last_sign_in_at, "short")),
		el("td", {class: "time", "data-label": u.since}, ago(user.created_at, "short")),
		el("td", {class: "act"}, menu(user, self)),
	);
}

adminPage(async ({user: mine}) => {
	const {accounts, pager} = await accountPage("user"),
		headings = [sortHeading("name", t.login), sortHeading("state", a.state), ...usageHeadings(), [u.lastSignIn, "time"],
			sortHeading("created", u.since, "time"), ["", "act"]];
	return [
		el(
			"div",
			{class: "tools"},
			findField(u.findUser),
			openedBy("#new", el("button", {type: "button", class: "main", click: newUser}, u.newUser)),
		),
		accounts.length > 0
			? table(headings, accounts.map(user => row(user, user.id === mine?.id)))
			: el("p", {class: "lead"}, u.noUser),
		pager,
	];
});
