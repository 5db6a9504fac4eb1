// Two-factor sign-in: the dialogs that api() opens when a password is not enough, and the card in /settings/security.
import {api, badge, card, copyButton, el, field, loadInto, showDialog, showToast, t} from "./core.js";
import {texts} from "../text/two_factor";

const PATH = "user/two-factor";

/** @param {string} name @param {string} label @param {string} [hint] */
function codeField(name, label, hint) {
	const attributes = {required: true, maxlength: "64", autocomplete: "one-time-code", autocapitalize: "none", spellcheck: "false"};
	return field(label, el("input", {id: name, name, inputmode: name === "new_code" && "numeric", ...attributes}), hint);
}

/** Black on white in every theme, with the margin of four modules that scanners need. @param {string[]} rows */
function qrImage(rows) {
	const size = rows.length + 8;
	const path = rows.flatMap((row, y) => [...row].map((dark, x) => (dark === "1" ? `M${x + 4} ${y + 4}h1v1h-1z` : "")));
	const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${size} ${size}" shape-rendering="crispEdges">
		<rect width="100%" height="100%" fill="white"/><path d="${path.join("")}"/></svg>`;
	return el("img", {src: `data:image/svg+xml,${encodeURIComponent(svg)}`, alt: texts.qrCode, width: 4 * size, height: 4 * size});
}

/** @param {string} text @param {string} label */
function copyable(text, label) {
	const lines = text.split("\n").map(line => el("div", null, line));
	return el("div", {class: "command"}, el("code", {tabindex: "0"}, lines), copyButton(text, label));
}

/**
 * Some apps overwrite an entry with the same label, so that of a replacement begins with the time.
 * @param {string} login @param {boolean} [replaces]
 */
async function enrollmentFields(login, replaces) {
	if (replaces) login = `${new Date().toISOString().slice(0, 16).replace("T", " ").replace(":", ".")} ${login}`;
	const {data} = await api("session/two-factor-secret", {method: "POST", anonymous: true, body: {login}});
	return [
		el("p", null, texts.scan),
		qrImage(data.qr_code),
		copyable(data.secret, texts.copySecret),
		el("input", {type: "hidden", name: "new_secret", value: data.secret}),
		codeField("new_code", texts.newCode),
	];
}

/**
 * Sends a request with the fields of a dialog added to its body, and shows the recovery codes of the response.
 * @param {string} title @param {any[]} content @param {string} path @param {Parameters<typeof api>[1]} options
 * @returns {Promise<import("./core.js").Answer | undefined>} undefined if the user cancels
 */
async function askAndSend(title, content, path, options) {
	/** @type {import("./core.js").Answer | undefined} */
	let response;
	const send = async () => {
		const typed = Object.fromEntries(new FormData(content.at(-1).closest("form")));
		response = await api(path, {...options, body: {...options?.body, ...typed}});
	};
	await new Promise(closed => void showDialog(title, content, texts.verify, send, {cancelled: () => closed(null)}));
	const codes = response?.data?.recovery_codes;
	if (!codes) return response;
	const list = [el("p", null, texts.saveCodes), copyable(codes.join("\n"), texts.copyCodes)];
	return new Promise(closed => void showDialog(texts.codes, list, t.close, async () => null, {cancelled: () => closed(response)}));
}

/** Follows a sign-in, which may have used the last recovery code. @param {{login: string, password: string}} user */
async function offerReplacement({login, password}) {
	if (!(await api(PATH, {anonymous: true})).data.replaceable) return;
	const content = [el("p", null, texts.noneLeft), ...(await enrollmentFields(login))];
	await askAndSend(texts.replace, content, PATH, {method: "PUT", body: {password}});
}

/**
 * Repeats a request that was refused for lack of a second factor.
 * @param {import("./core.js").ApiError} error @param {string} path @param {Parameters<typeof api>[1]} options
 */
export async function retryWithCode(error, path, options) {
	const content = error.code === "two_factor_required"
		? [codeField("code", texts.code, texts.codeHint)]
		: [el("p", null, texts.required), ...(await enrollmentFields(options?.body.login))];
	const response = await askAndSend(texts.title, content, path, options);
	if (!response) throw Object.assign(error, {message: texts.canceled});
	if (path === "session") await offerReplacement(options?.body).catch(failure => showToast(failure.message));
	return response;
}

/** @param {string} login */
export async function twoFactorCard(login) {
	const place = el("div");
	const draw = async () => {
		/** @type {Api.TwoFactor} */
		const {enabled, required, recovery_codes_left: left, replaceable} = (await api(PATH)).data;
		const change = async (/** @type {string} */ title, /** @type {string} */ method, /** @type {string} */ path) => {
			const password = {id: "factor-password", name: "password", type: "password", required: true, autocomplete: "current-password"};
			const content = [field(t.password, el("input", password))];
			if (enabled && !(replaceable && method === "PUT")) content.push(codeField("code", texts.code, texts.codeHint));
			if (method === "PUT") content.push(...(await enrollmentFields(login, enabled)));
			await askAndSend(title, content, path, {method});
		};
		const button = (/** @type {string} */ title, /** @type {string} */ method, path = PATH) =>
			el("button", {type: "button", click: () => change(title, method, path)}, title);
		return [
			enabled && el("p", null, badge(texts.on, "good", "shield"), " ", texts.left(left)),
			el("div", {class: "tools"},
				button(enabled ? texts.replace : texts.setUp, "PUT"),
				enabled && button(texts.newCodes, "POST", `${PATH}/recovery-codes`),
				enabled && !required && button(texts.turnOff, "DELETE")),
		];
	};
	await loadInto(place, draw);
	return card(texts.title, [el("p", {class: "quiet"}, texts.why), place]);
}
