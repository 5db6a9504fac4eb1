// /admin/sign-in: the site's sign-in policy. Saving sends only the edited fields.
import {admin, adminPage} from "./admin";
import {card, el, field, onSubmit, showToast, splitList, t} from "./core.js";
import {texts} from "../text/admin_sign_in";

const PATH = "admin/sign-in-policy";

/** @param {number | null} seconds */
function duration(seconds) {
	if (seconds === null) return "";
	if (seconds % 86400 === 0) return `${seconds / 86400}d`;
	return seconds % 3600 === 0 ? `${seconds / 3600}h` : `${seconds}s`;
}

adminPage(async (_, mayChange) => {
	/** @type {Api.SignInPolicy} */
	const policy = (await admin(PATH)).data;
	const box = (/** @type {keyof Api.SignInPolicy} */ id) =>
		el("input", {id, type: "checkbox", checked: policy[id]});
	const text = (/** @type {string} */ id, /** @type {string} */ value) => el("input", {id, value, autocapitalize: "none", spellcheck: "false"});
	const passwords = box("password_sign_in"),
		strong = box("strong_passwords"),
		invitations = box("owner_invitations"),
		devices = box("device_login"),
		twoFactor = el("select", {id: "two_factor"}, Object.entries(texts.twoFactorChoices).map(([value, label]) =>
			el("option", {value, selected: value === policy.two_factor}, label))),
		emergency = text("emergency_accounts", policy.emergency_accounts.join(", ")),
		age = text("max_sign_in_age", duration(policy.max_sign_in_age)),
		lifetime = text("max_token_lifetime", duration(policy.max_token_lifetime)),
		wrong = el("p", {class: "wrong", role: "alert"});
	/** @returns {Record<string, any>} */
	const values = () => ({
		password_sign_in: passwords.checked,
		strong_passwords: strong.checked,
		owner_invitations: invitations.checked,
		device_login: devices.checked,
		two_factor: twoFactor.value,
		emergency_accounts: splitList(emergency.value),
		max_sign_in_age: age.value.trim() || null,
		max_token_lifetime: lifetime.value.trim() || null,
	});
	const saved = values();
	const save = async () => {
		const sent = values();
		const edited = Object.entries(sent).filter(([key, value]) => String(value) !== String(saved[key]));
		await admin(PATH, {method: "PATCH", body: Object.fromEntries(edited)});
		showToast(t.saved);
	};
	const labeled = (/** @type {HTMLElement} */ control, /** @type {string} */ label, /** @type {string} */ why) =>
		el("div", {class: "field"}, el("label", null, control, label), el("p", {class: "hint"}, why));
	const form = el(
		"form",
		{class: "content"},
		labeled(passwords, texts.passwords, texts.passwordsWhy),
		labeled(strong, texts.strong, texts.strongWhy),
		field(texts.emergency, emergency, texts.emergencyWhy),
		field(texts.twoFactor, twoFactor, texts.twoFactorWhy),
		field(texts.age, age, texts.ageWhy),
		field(texts.lifetime, lifetime, texts.lifetimeWhy),
		labeled(devices, texts.devices, texts.devicesWhy),
		labeled(invitations, texts.invitations, texts.invitationsWhy),
		wrong,
		el("p", null, el("button", {type: "submit", class: "main"}, t.save)),
	);
	if (!mayChange) for (const control of form.elements) control.disabled = true;
	return card(texts.title, onSubmit(form, wrong, save));
});
