// /organizations/ORG/settings/packages: an organization's defaults and policies for packages. Each change is saved
// immediately.
import {api, el, fill, savedChoice, sendChange, showToast, t} from "./core.js";
import {limitChoice, org, organizationPage, rule} from "./organization";
import {texts} from "../text/package_defaults";

const VISIBILITIES = ["private", "internal", "public"];

/** @param {string} title @param {Record<string, unknown>} body */
const save = (title, body) => sendChange(title, {method: "PATCH", path: `orgs/${org}`, body});

/** @param {string} title @param {Record<string, string>} choices @param {string} field @param {string | boolean} now */
function select(title, choices, field, now) {
	return savedChoice(title, Object.entries(choices), String(now), value =>
		save(title, {[field]: typeof now === "boolean" ? value === "true" : value}),
	);
}

/** @param {{package_visibilities: string[]}} about */
function visibilities(about) {
	const wrong = el("p", {class: "wrong", role: "alert"});
	const change = async () => {
		fill(wrong);
		const chosen = [...boxes.querySelectorAll(":checked")].map(
			box => /** @type {HTMLInputElement} */ (box).value,
		);
		try {
			await save(texts.visibilities, {package_visibilities: chosen});
			showToast(t.saved);
		} catch (error) {
			fill(wrong, /** @type {Error} */ (error).message);
			for (const box of boxes.querySelectorAll("input"))
				box.checked = about.package_visibilities.includes(box.value);
		}
	};
	const boxes = el(
		"fieldset",
		{change},
		el("legend", {class: "away"}, texts.visibilities),
		VISIBILITIES.map(value =>
			el(
				"label",
				null,
				el("input", {type: "checkbox", value, checked: about.package_visibilities.includes(value)}),
				t.visibilities[value],
				el("span", {class: "quiet"}, ` · ${t.visibilityWhy[value]}`),
			),
		),
	);
	return [boxes, wrong];
}

organizationPage(
	"rules",
	() => api(`orgs/${org}`),
	({data}) => {
		const allowed = VISIBILITIES.filter(one => data.package_visibilities?.includes(one));
		return [
			null,
			rule(
				texts.makers,
				texts.makersWhy,
				select(
					texts.makers,
					texts.makersChoices,
					"members_can_create_packages",
					data.members_can_create_packages,
				),
			),
			rule(texts.visibilities, texts.visibilitiesWhy, visibilities(data)),
			rule(
				texts.first,
				texts.firstWhy,
				select(
					texts.first,
					Object.fromEntries(allowed.map(one => [one, t.visibilities[one]])),
					"default_package_visibility",
					data.default_package_visibility,
				),
			),
			rule(
				texts.inherits,
				texts.inheritsWhy,
				select(
					texts.inherits,
					texts.inheritsChoices,
					"packages_inherit_access_default",
					data.packages_inherit_access_default,
				),
			),
			rule(
				texts.base,
				texts.baseWhy,
				select(
					texts.base,
					texts.baseChoices,
					"default_repository_permission",
					data.default_repository_permission,
				),
			),
			rule(texts.lifetime, texts.lifetimeWhy, limitChoice(texts.lifetime, "max_token_lifetime", data.max_token_lifetime)),
		];
	},
);
