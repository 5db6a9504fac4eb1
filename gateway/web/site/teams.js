// /orgs/ORG/teams: lists the teams that the viewer can see, and creates teams.
import {api, el, field, icon, showDialog, t, table} from "./core.js";
import {numbered, org, organizationPage, pages, searchField, teamField, teamSlug} from "./organization";
import {texts} from "../text/teams";

const part = new URLSearchParams(location.search).get("q") ?? "";

/** @param {Api.Team} team */
function row(team) {
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			el("a", {class: "name", href: `/orgs/${org}/teams/${team.slug}`}, el("bdi", null, team.name)),
			team.description && el("span", {class: "about brief"}, el("bdi", null, team.description)),
		),
		el("td", null, el("code", null, team.slug)),
		el(
			"td",
			{class: "quiet"},
			team.parent
				? el("span", {class: "about"}, texts.below(team.parent.name))
				: team.privacy === "secret" && texts.secret,
		),
	);
}

function add() {
	const [parent, found] = teamField("parent");
	parent.name = "parent_team_slug";
	const name = el("input", {id: "name", required: true, maxlength: "100", autocomplete: "off"}),
		slug = el("input", {id: "slug", maxlength: "100", autocomplete: "off", autocapitalize: "none"}),
		about = el("input", {id: "about", maxlength: "1000", autocomplete: "off"});
	const seen = el(
		"fieldset",
		null,
		el("legend", null, texts.seen),
		Object.entries(texts.privacy).map(([value, text]) =>
			el(
				"label",
				null,
				el("input", {type: "radio", name: "privacy", value, checked: value === "closed"}),
				text,
			),
		),
	);
	return showDialog(
		texts.add,
		[
			field(texts.name, name),
			field(texts.slug, slug, texts.slugWhy),
			field(texts.about, about),
			seen,
			field(texts.parent, parent, found, texts.parentWhy),
		],
		texts.create,
		async () =>
			api(`orgs/${org}/teams`, {
				method: "POST",
				body: {
					name: name.value.trim(),
					slug: slug.value.trim(),
					description: about.value.trim(),
					privacy: seen.querySelector(":checked").value,
					...(parent.value.trim() && {parent_team_slug: await teamSlug(parent.value)}),
				},
			}),
		{errors: {"name.already_exists": texts.taken}},
	).then(({data}) => location.assign(`/orgs/${org}/teams/${data.slug}`));
}

function emptyState() {
	if (part !== "")
		return el(
			"div",
			{class: "empty"},
			icon("find"),
			el("h2", null, texts.nothing(part)),
			el("a", {href: location.pathname}, t.dropFilter),
		);
	return el("div", {class: "empty"}, icon("people"), el("h2", null, texts.none), el("p", null, texts.noneWhy));
}

organizationPage(
	"teams",
	() => numbered(`orgs/${org}/teams${part && `?q=${encodeURIComponent(part)}`}`),
	({data, last}, {mayChange}) => [
		mayChange && el("button", {type: "button", class: "main", click: add}, texts.add),
		(data.length > 0 || part !== "") && el("div", {class: "filters"}, searchField(part, texts.find)),
		data.length > 0 ? table([[texts.team], [texts.slug], [""]], data.map(row)) : emptyState(),
		pages(last),
	],
);
