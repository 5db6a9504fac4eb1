// PKG/NAME/settings: the settings of a package. Each section saves its own changes and reports the result.
import {
	ago,
	api,
	autocompleteField,
	card,
	changeDialog,
	dangerZone,
	el,
	field,
	fill,
	icon,
	manualLink,
	notice,
	nullIfNotFound,
	page,
	redirectTo,
	settingRow,
	showToast,
	signInAddress,
	t,
	whileBusy,
	translate,
} from "./core.js";
import {missingPage, packageHeader, packageHere, visibilityMark} from "./listing";
import {linkRepository} from "./repository";
import {access, actions, codespaces, why} from "./access";
import {s} from "../text/settings";

const here = packageHere(true);
export const {owner, name, full, path, home} = here;
const SHOWN = `${path}?include=viewer,access,aliases`;
/** @type {any} */ export let about; // as SHOWN answers it

/** @type {Record<string, () => any>} the content of each card by its id, most important first */
const CARDS = {visibility, access, source, actions, codespaces, why};
/** @type {Record<string, () => any>} the rows of the danger zone */
const DANGERS = {name: names, owner: ownership, delete: deletion};
/** @type {Record<string, string>} the manual's section for each card */
const GUIDES = {
	visibility: "access.md#visibility",
	access: "access.md#granting-roles",
	source: "access.md#linked-repositories",
	actions: "access.md#access-for-workflows-and-codespaces",
	codespaces: "access.md#access-for-workflows-and-codespaces",
};

/** @param {string} id */
function cardOf(id) {
	const title = id === "visibility" ? t.visibility : /** @type {any} */ (s)[id];
	return Object.assign(card(title, CARDS[id](), GUIDES[id] && manualLink(GUIDES[id])), {id});
}

/** @param {boolean} disabled */
function sections(disabled) {
	return el(
		"fieldset",
		{class: "settings", disabled},
		Object.keys(CARDS).filter(id => id !== "why" || !disabled).map(cardOf),
		// A cached package cannot be renamed or transferred.
		dangerZone(Object.entries(about.remote ? {delete: deletion} : DANGERS).map(([id, row]) => Object.assign(row(), {id}))),
	);
}

export const saved = () => showToast(t.saved);

/**
 * A button that acts immediately, and shows any error below it.
 * @param {string} text @param {() => Promise<any>} work
 */
export function button(text, work, attributes = {}) {
	const made = el(
		"button",
		{type: "button", click: () => whileBusy(made, work), ...attributes},
		text,
	);
	return made;
}

/** @param {string} id */
export function repositoryFinder(id) {
	const inOrganization = about.owner.type === "Organization";
	return autocompleteField({id, required: true, placeholder: s.repository, "aria-label": s.repository}, async (text, read) => {
		const list = inOrganization ? `orgs/${owner}/repos` : "user/repos";
		const repositories = await read(`${list}?per_page=10&sort=full_name&q=${text}`);
		return repositories.map((/** @type {Api.Repository} */ one) => [one.full_name, one.description ?? ""]);
	});
}

function source() {
	const {repository} = about;
	const connect = () => linkRepository(here, repositoryFinder("repository")).then(saved);
	const disconnect = () =>
		changeDialog(`${s.disconnect}?`, null, s.disconnect, {method: "DELETE", path: `${path}/repository`}).then(saved);
	const keep = () => {
		const change = {method: "PUT", path: `${path}/repository`, body: {repository: repository.full_name}};
		changeDialog(`${s.keepLink}?`, null, s.keepLink, change, {danger: false}).then(saved);
	};
	const line = el(
		"div",
		{class: "line"},
		repository === null
			? el("span", {class: "quiet"}, s.noSource)
			: el("strong", null, el("bdi", null, repository.full_name)),
		about.link_unconfirmed && el("button", {type: "button", click: keep}, s.keepLink),
		el("button", {type: "button", click: connect}, repository === null ? s.connect : s.change),
		repository !== null && el("button", {type: "button", click: disconnect}, s.disconnect),
	);
	return [about.link_unconfirmed && notice("warning", s.copiedLink), line];
}

function names() {
	const rename = () => {
		const input = el("input", {
			id: "new-name",
			name: "name",
			required: true,
			maxlength: "255",
			value: name,
			spellcheck: "false",
		});
		const result = el("code", null, full);
		input.addEventListener("input", () => fill(result, `${owner}/${input.value.trim()}`));
		changeDialog(
			s.name,
			field(s.newName, input, el("p", {class: "hint"}, s.fullName, result), s.renameWhy),
			s.renameIt,
			() => ({method: "POST", path: `${path}/rename`, body: {name: input.value.trim()}}),
			{errors: {"name.already_exists": t.nameTaken, "name.invalid": s.nameRule}},
		).then(({data}) => {
			// only names that begin with `package` have settings below /package/
			const there = new URL(data.html_url).pathname.replace(/(\/container)\/package(?=\/(?!package(%2F|$)))/, "$1");
			location.replace(`${there}/settings`);
		});
	};
	const end = (/** @type {Api.PackageAlias} */ alias) =>
		changeDialog(`${s.end(`${alias.owner}/${alias.name}`)}?`, s.endWhy, s.endIt, {
			method: "DELETE",
			path: `${path}/aliases/${alias.owner}/${encodeURIComponent(encodeURIComponent(alias.name))}`,
		}).then(saved);
	const aliases = about.aliases.map((/** @type {Api.PackageAlias} */ alias) => {
		const text = `${alias.owner}/${alias.name}`;
		return el("li", null, text, el("button", {type: "button", "aria-label": s.end(text), click: () => end(alias)}, "×"));
	});
	return settingRow(
		s.name,
		[s.renameWhy, aliases.length > 0 && [el("p", {class: "below"}, s.former), el("ul", {class: "chips"}, aliases, aliases.length >= 100 && el("li", null, "…"))]],
		el("button", {type: "button", class: "danger", click: rename}, s.rename),
	);
}

function visibility() {
	const change = () => {
		const wanted = () => /** @type {HTMLInputElement} */ (choices.querySelector("input:checked"))?.value;
		const whyOf = (/** @type {string} */ word) =>
			word === "public" && about.visibility !== word ? s.publicWhy(owner) : t.visibilityWhy[word];
		const choices = el(
			"div",
			{class: "choices"},
			["private", "internal", "public"].map(word => {
				const {allowed, reason} = about.viewer.actions[`make_${word}`];
				return el(
					"label",
					{class: allowed ? "" : "quiet"},
					el("input", {
						type: "radio",
						name: "visibility",
						value: word,
						disabled: !allowed,
						checked: word === about.visibility,
					}),
					t.visibilities[word],
					el("span", {class: "about"}, allowed ? whyOf(word) : reason),
				);
			}),
		);
		const request = () => ({method: "PUT", path: `${path}/visibility`, body: {visibility: wanted()}});
		changeDialog(t.visibility, choices, t.save, request, {name, danger: false}).then(saved);
	};
	return el(
		"div",
		{class: "line"},
		visibilityMark(about.visibility),
		el("span", {class: "quiet"}, t.visibilityWhy[about.visibility]),
		el("button", {type: "button", click: change}, s.change),
	);
}

/** @type {string[]} where the caller may have packages */
let owners = [];

function ownership() {
	const others = owners.filter(login => login !== owner);
	const transfer = () => {
		const select = el("select", {id: "new-owner", name: "new_owner", required: true},
			el("option", {value: ""}, s.chooseOwner), others.map(login => el("option", null, login)));
		const request = () => ({method: "POST", path: `${path}/transfer`, body: {new_owner: select.value}});
		changeDialog(s.owner, field(s.newOwner, select), s.transferIt, request, {name})
			.then(({data}) => location.replace(new URL(data.html_url).pathname));
	};
	return settingRow(
		s.owner,
		others.length === 0 ? s.noOtherOwner : s.transferWhat,
		el("button", {type: "button", class: "danger", disabled: others.length === 0, click: transfer}, s.transfer),
	);
}

/** Translates the reasons for the actions that the user may not take. @param {typeof about} data */
async function withReasons(data) {
	for (const action of Object.values(data.viewer.actions)) action.reason = (await translate(action)) ?? action.reason;
	return data;
}

function deletion() {
	const {allowed, reason, allowed_with: parameters} = about.viewer.actions.delete;
	const facts = [
		s.contents(about.version_count, about.pull_count ?? 0),
		about.last_downloaded_at && [" ", s.lastPulled, ago(about.last_downloaded_at)],
	];
	const remove = () =>
		changeDialog(
			`${s.deleteIt}?`,
			[el("p", null, facts), el("p", null, s.deleteWhy), reason && el("p", {class: "soon"}, reason)],
			s.deleteIt,
			{method: "DELETE", path: `${path}${parameters ? `?${parameters}` : ""}`},
			{name},
		);
	const refused = !allowed && !parameters;
	return settingRow(
		s.deleteIt,
		[facts, refused && el("p", {class: "soon"}, reason)],
		el("button", {type: "button", class: "danger", disabled: refused, click: remove}, s.deletePackage),
	);
}

page(`${t.settings} · ${full}`, async state => {
	if (state.user === null) return redirectTo(signInAddress());
	const found = await api(SHOWN).catch(nullIfNotFound);
	if (found === null) return missingPage(here);
	about = await withReasons(found.data);
	owners = [state.user.login, ...state.organizations];
	const {allowed, reason} = about.viewer.actions.settings;
	if (about.access === null)
		return [await packageHeader(here, "settings", about), el("div", {class: "empty"}, icon("lock"), el("p", null, reason))];
	// Checking access changes nothing, so it stays outside the disabled settings.
	const auditing = state.user.auditor && about.viewer.role !== "admin";
	return [
		await packageHeader(here, "settings", about),
		!allowed && (auditing ? notice("", s.auditing) : notice("warning", reason)),
		!allowed && el("div", {class: "settings"}, cardOf("why")),
		sections(!allowed),
	];
}).then(() => document.getElementById(location.hash.slice(1))?.scrollIntoView());
