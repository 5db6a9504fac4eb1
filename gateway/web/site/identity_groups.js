// The groups that an identity provider last reported, for the user and for site admins.
import {chip, el} from "./core.js";
import {texts} from "../text/identity_groups";

/** @param {Api.Identity} identity */
export function groupsOf({issuer, groups, groups_unknown_since}) {
	if (issuer === null) return null;
	return el(
		"div",
		null,
		groups_unknown_since && el("p", {class: "soon"}, texts.unknown),
		groups?.length ? groups.flatMap(name => [chip(name), " "]) : el("span", {class: "quiet"}, texts.none),
	);
}
