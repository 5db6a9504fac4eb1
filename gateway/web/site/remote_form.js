// The dialog that creates or edits a remote. It is loaded on demand.
import {api, choice, el, field, fieldError, session, showDialog, t} from "./core.js";

const GB = 1e9;
const ECR = "Amazon ECR";
/** @type {Record<string, string>} The URL of ECR depends on the account. */
const PRESETS = {
	"Docker Hub": "https://docker.io",
	"ghcr.io": "https://ghcr.io",
	"quay.io": "https://quay.io",
	"registry.k8s.io": "https://registry.k8s.io",
	[ECR]: "",
};
/** The API's defaults. They are only displayed, because the form omits unedited fields. */
const DEFAULTS = {auth: "basic", packages: ["*"], tags: ["*"], prefetch: [], active: true, max_age: 300, keep_days: 30, interval: 3600};

/** Rounds a size for display; the form sends it only if it is edited. @param {number} value @param {number} unit */
const inUnits = (value, unit) => Number(value < unit ? (value / unit).toPrecision(3) : (value / unit).toFixed(2));

/** Builds controls for the fields of a remote, and collects the edited ones. @param {Record<string, any>} values */
function controls(values) {
	/** @type {Record<string, any>} */
	const inputs = {};
	/** @type {Record<string, () => any>} */
	const readers = {};
	/** @param {string} name @param {any} input @param {(text: string) => any} [parse] */
	const register = (name, input, parse = text => text.trim() || null) => {
		const state = () => (input.type === "checkbox" ? input.checked : input.value);
		const initial = state();
		inputs[name] = Object.assign(input, {id: `remote-${name}`, name});
		readers[name] = () => (state() === initial ? undefined : input.type === "checkbox" ? input.checked : parse(input.value));
		return input;
	};
	/** @param {string} name @param {any} input @param {(text: string) => any} [parse] */
	const labeled = (name, input, parse) => field(texts.labels[name], register(name, input, parse), texts.hints[name]);
	/** @param {string} name @param {Record<string, any>} [attributes] @param {(text: string) => any} [parse] */
	const text = (name, attributes, parse) =>
		labeled(name, el("input", {value: values[name], autocomplete: "off", autocapitalize: "none", spellcheck: "false", ...attributes}), parse);
	return {
		inputs,
		labeled,
		text,
		/** @param {string} name */
		patterns: (name, required = true) => text(name, {value: values[name].join(", "), required}, list => list.split(/[\s,]+/).filter(Boolean)),
		/** @param {string} name @param {Record<string, any>} attributes @param {number} [unit] */
		number: (name, attributes, unit = 1) =>
			text(name, {type: "number", value: values[name] && inUnits(values[name], unit), ...attributes}, value =>
				value === "" ? null : Math.round(Number(value) * unit),
			),
		/** @param {string} name @param {string} [label] */
		checkbox: (name, label = texts.labels[name]) =>
			el(
				"label",
				null,
				register(name, el("input", {type: "checkbox", checked: values[name]})),
				label,
				texts.hints[name] && el("span", {class: "about"}, texts.hints[name]),
			),
		/** @returns {Record<string, any>} */
		edited: () => Object.fromEntries(Object.entries(readers).map(([name, read]) => [name, read()]).filter(([, value]) => value !== undefined)),
	};
}

/** @param {Record<string, any>} inputs */
function presetField(inputs) {
	const names = Object.keys(PRESETS).map(name => /** @type {[string, string]} */ ([name, name]));
	const select = choice(texts.preset, [["", texts.otherRegistry], ...names], "", name => {
		Object.assign(inputs.url, {value: PRESETS[name] ?? "", placeholder: name === ECR ? "https://ACCOUNT.dkr.ecr.REGION.amazonaws.com" : ""});
		inputs.auth.value = name === ECR ? "aws" : "basic";
		inputs.auth.dispatchEvent(new Event("change"));
	});
	return field(texts.preset, Object.assign(select, {id: "remote-preset"}));
}

/**
 * Sends only the edited fields, so that another user's changes to the other fields are kept.
 * @param {string} path of the remote, or of the list for a new one
 * @param {Api.Remote["mode"]} mode @param {Api.Remote | null} old
 */
export async function editRemote(path, mode, old) {
	const {user} = await session;
	const values = {...DEFAULTS, ...old},
		cache = mode === "cache";
	const {inputs, labeled, text, patterns, number, checkbox, edited} = controls(values);
	const nameLogin = () =>
		["username", "password"].forEach((name, at) => (inputs[name].previousSibling.textContent = texts.login[inputs.auth.value][at]));
	const seconds = {required: true, min: "0", max: "31536000"};
	const basic = [
		text("url", {required: true, maxlength: "2048"}),
		text("username"),
		text("password", {type: "password", autocomplete: "new-password", placeholder: old?.has_password && texts.unchanged}, secret => secret),
		patterns("packages"),
		cache ? number("max_size", {min: "0.000000001", max: "9000000", step: "any"}, GB) : patterns("tags"),
		cache && patterns("prefetch", false),
	];
	const advanced = el(
		"details",
		{class: "advanced"},
		el("summary", null, texts.advanced),
		el(
			"div",
			{class: "content"},
			cache
				? [number("max_age", seconds), number("keep_days", {min: "1", max: "3650"}), text("team"), text("default_path")]
				: number("interval", seconds),
			labeled("auth", choice(texts.labels.auth, Object.entries(texts.auths), values.auth, nameLogin)),
			text("api_prefix"),
			text("token_url"),
			labeled("ca_certificate", el("textarea", {rows: "3", spellcheck: "false", placeholder: old?.has_ca_certificate && texts.unchanged})),
			el(
				"div",
				{class: "choices"},
				old?.has_ca_certificate && checkbox("remove_ca"),
				checkbox("prune", texts.prune[mode]),
				checkbox(cache ? "share_private" : "replace"),
				(user?.elevation?.expires_at || old?.allow_private_network) && checkbox("allow_private_network"),
			),
		),
	);
	// A control must be visible to receive the focus with its error.
	advanced.addEventListener("invalid", () => (advanced.open = true), true);
	const active = el("div", {class: "choices"}, checkbox("active"));
	nameLogin();
	const save = async () => {
		const {remove_ca, ...body} = edited();
		if (body.username === null && body.password) throw fieldError("username", texts.errors.username);
		// The API resets these fields when the URL's origin changes, unless they are sent.
		for (const name of /** @type {const} */ (["api_prefix", "token_url"]))
			if (body.url && !(name in body) && old?.[name]) body[name] = old[name];
		if (remove_ca) body.ca_certificate ??= null;
		return api(path, {method: old ? "PATCH" : "POST", body: old ? body : {mode, ...body}}).catch(error => {
			if (error.errors.some((/** @type {{field: string}} */ one) => advanced.contains(inputs[one.field] ?? null))) advanced.open = true;
			throw error;
		});
	};
	return showDialog(
		old ? texts.edit[mode] : texts.add[mode],
		[el("p", {class: "quiet"}, texts.about[mode]), old === null && presetField(inputs), basic, active, advanced],
		t.save,
		save,
		{guard: true, errors: texts.errors},
	);
}
