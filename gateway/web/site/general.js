// /organizations/ORG/settings/profile: the profile of an organization, and its deletion.
import {api, card, dangerZone, el, field, onSubmit, settingRow, showToast, t} from "./core.js";
import {editedValues} from "./edits";
import {deleteOrganization, org, organizationPage} from "./organization";
import {texts} from "../text/general";

/** @param {Api.Organization} organization @param {boolean} manages */
function profile(organization, manages) {
	const name = el("input", {id: "name", value: organization.name}),
		description = el("input", {id: "description", maxlength: "160", value: organization.description}),
		wrong = el("p", {class: "wrong", role: "alert"});
	const form = el(
		"form",
		{class: "content"},
		field(texts.displayName, name),
		field(texts.description, description),
		wrong,
		el("p", null, el("button", {type: "submit", class: "main", disabled: !manages}, t.save)),
	);
	return onSubmit(form, wrong, async () => {
		await api(`orgs/${org}`, {method: "PATCH", body: editedValues({name, description})});
		showToast(t.saved);
	});
}

organizationPage(
	"general",
	() => api(`orgs/${org}`),
	({data}, {manages}) => {
		const click = () => deleteOrganization(org, api).then(() => location.assign("/"));
		return [
			null,
			card(texts.profile, [profile(data, manages), el("p", {class: "quiet"}, texts.renameWhy)]),
			dangerZone(
				settingRow(
					texts.delete,
					texts.deleteWhy,
					el("button", {type: "button", class: "danger", disabled: !manages, click}, texts.deleteIt),
				),
			),
		];
	},
);
