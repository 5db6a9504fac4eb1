// The dialog that creates or edits a remote. It is loaded on demand.
import {
	api, ApiError, checkFields, choice, el, field, fieldError, fill, formatDuration, normalizeDuration, notice, sendChange,
	session, showDialog, showErrors, splitList, t, whileBusy,
} from "./core.js";
import {teamSlug} from "./organization";
import {stateName} from "./remote";
import {texts} from "../text/remote_form";

const ERRORS = {...texts.errors, login: t.organizationRule, "login.already_exists": t.nameTaken};

const NEW_ORGANIZATION = "admin/remotes"; // creates a cache with its organization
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
const DEFAULTS = {
	auth: "basic", packages: ["*"], tags: ["*"], prefetch: [], active: true, max_age: 300, keep_days: 30, interval: 3600,
	delay: 0, delay_tags: ["*"],
};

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
		patterns: (name, required = true) => text(name, {value: values[name].join(", "), required}, splitList),
		/** The API parses the text, and returns a number of `unit` seconds. @param {string} name @param {number} [unit] */
		duration: (name, unit = 1) =>
			text(name, {value: values[name] === null ? "" : formatDuration(values[name] * unit), required: unit === 1},
				value => normalizeDuration(value) || null),
		/** @param {string} name @param {Record<string, any>} attributes @param {number} unit */
		number: (name, attributes, unit) =>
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

/** Who can pull through a new cache. */
function audienceField() {
	const option = (/** @type {string} */ value) =>
		el("label", null, el("input", {type: "radio", name: "visibility", value, checked: value === "internal"}), texts.audiences[value]);
	return el("fieldset", null, el("legend", null, texts.audience), Object.keys(texts.audiences).map(option));
}

/**
 * The connection test of a new remote. `check` runs it before the remote is saved, and fails unless it passes or the
 * user has already seen it fail with the same fields.
 * @param {() => Record<string, any>} read the fields @param {(body: Record<string, any>) => Promise<any>} send @param {string} refusedWhy
 */
function connectionTest(read, send, refusedWhy) {
	const result = el("div", {"aria-live": "polite"});
	let tested = "";
	const clear = () => {
		tested = "";
		fill(result);
		fill(button.form.querySelector(":scope > .wrong"));
	};
	const run = async () => {
		const body = read();
		clear();
		const {ok, state, message} = (await send(body)).data;
		tested = JSON.stringify(body);
		const failure = [el("strong", null, state === "ok" ? texts.testFailed : stateName(state)), " ", el("bdi", null, message)];
		fill(result, ok ? notice("good", texts.testPassed) : notice("danger", el("p", null, failure), state === "refused" && el("p", null, refusedWhy)));
		result.scrollIntoView({block: "nearest"});
		return ok;
	};
	const click = () => {
		const {form} = button;
		if (!checkFields(form)) return;
		whileBusy(button, run).catch(error => fill(result, el("p", {class: "wrong"}, showErrors(form, error, ERRORS))));
	};
	const button = el("button", {type: "button", click}, texts.test);
	return {
		content: el("div", {class: "tidy"}, el("div", null, button), result),
		clear,
		async check() {
			if (tested !== JSON.stringify(read()) && !(await run())) throw new ApiError(texts.notCreated, 0);
		},
	};
}

/**
 * Sends only the edited fields, so that another user's changes to the other fields are kept.
 * @param {string} path of the remote, or of the list for a new one
 * @param {Api.Remote["mode"]} mode @param {Api.Remote | null} old
 */
export async function editRemote(path, mode, old) {
	const {user} = await session;
	const call = user?.site_admin ? (await import("./admin.js")).admin : api;
	const values = {...DEFAULTS, ...old},
		cache = mode === "cache",
		withOrganization = path === NEW_ORGANIZATION;
	const {inputs, labeled, text, patterns, duration, number, checkbox, edited} = controls(values);
	const nameLogin = () =>
		["username", "password"].forEach((name, at) => (inputs[name].previousSibling.textContent = texts.login[inputs.auth.value][at]));
	const audience = cache && old === null && audienceField();
	const basic = [
		text("url", {required: true, maxlength: "2048"}),
		el(
			"div",
			{class: "pair"},
			text("username"),
			text("password", {type: "password", autocomplete: "new-password", placeholder: old?.has_password && texts.unchanged}, secret => secret),
		),
		audience,
	];
	const selection = [
		patterns("packages"),
		cache ? number("max_size", {min: "0.000000001", max: "9000000", step: "any"}, GB) : patterns("tags"),
		cache && patterns("prefetch", false),
		cache && el("div", {class: "pair"}, duration("delay"), patterns("delay_tags")),
		el("div", {class: "choices"}, checkbox("active")),
	];
	const advanced = el(
		"details",
		{class: "advanced"},
		el("summary", null, texts.advanced),
		el(
			"div",
			{class: "content"},
			audience && selection,
			cache ? [duration("max_age"), duration("keep_days", 86400), !withOrganization && text("team"), text("default_path")] : duration("interval"),
			labeled("auth", choice(texts.labels.auth, Object.entries(texts.auths), values.auth, nameLogin)),
			text("api_prefix"),
			text("token_url"),
			labeled("ca_certificate", el("textarea", {rows: "3", spellcheck: "false", placeholder: old?.has_ca_certificate && texts.unchanged})),
			el(
				"div",
				{class: "choices"},
				old?.has_ca_certificate && checkbox("remove_ca"),
				checkbox("prune", texts.prune[mode]),
				!cache && checkbox("replace"),
				checkbox("share_private"),
				(user?.site_admin || old?.allow_private_network) && checkbox("allow_private_network"),
			),
		),
	);
	// A control must be visible to receive the focus with its error.
	advanced.addEventListener("invalid", () => (advanced.open = true), true);
	nameLogin();
	const privateWhy = user?.site_admin ? texts.privateForAdmin : texts.privateForOwner(mode === "push");
	const read = () => {
		const {remove_ca, ...body} = edited();
		if (body.username === null && body.password) throw fieldError("username", texts.errors.username);
		// The API accepts a bare number for keep_days, but the label here names no unit.
		for (const name of ["delay", "keep_days"])
			if (/^\+?0*[1-9]\d*$/.test(body[name])) throw fieldError(name, texts.delayUnit(body[name]));
		// The API resets these fields when the URL's origin changes, unless they are sent.
		for (const name of /** @type {const} */ (["api_prefix", "token_url"]))
			if (body.url && !(name in body) && old?.[name]) body[name] = old[name];
		if (remove_ca) body.ca_certificate ??= null;
		if (audience) body.visibility = audience.querySelector(":checked").value;
		return old ? body : {mode, ...body};
	};
	/** @param {string} address @param {Record<string, any>} body */
	const send = async (address, body) => {
		body.team &&= await teamSlug(body.team, old?.owner.login);
		const sent = old ? sendChange(texts.edit[mode], {method: "PATCH", path: address, body}, {call}) : call(address, {method: "POST", body});
		return sent.catch(error => {
			const {field: name = ""} = error.errors[0] ?? {};
			if (advanced.contains(inputs[name] ?? null)) advanced.open = true;
			throw error.code === "remote_needs_https" ? fieldError(name, privateWhy) : error;
		});
	};
	const test = old === null && connectionTest(read, body => send(`${path}/test`, body), privateWhy);
	const save = async () => {
		if (test) await test.check();
		return send(path, read());
	};
	const content = el(
		"div",
		{class: "content", input: () => test && test.clear()},
		el("p", {class: "quiet"}, texts.about[mode], " ", !user?.site_admin && old === null && texts.publicOnly),
		old === null &&
			el("div", {class: "pair"}, withOrganization && text("login", {required: true, maxlength: "255", placeholder: "dockerhub"}), presetField(inputs)),
		basic,
		!audience && selection,
		advanced,
		test && test.content,
	);
	return showDialog(old ? texts.edit[mode] : texts.add[mode], content, old ? t.save : texts.create, save, {guard: true, errors: ERRORS});
}

/** Creates a cache together with its organization, and opens its page. */
export async function createCache() {
	const {data} = await editRemote(NEW_ORGANIZATION, "cache", null);
	location.assign(`/organizations/${data.owner.login}/settings/remotes?remote=${data.id}`);
}
