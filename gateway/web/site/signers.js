// The keys and identities whose signatures an account trusts. policy.js loads it on demand.
import {api, changeDialog, el, field, fieldError, icon, showDialog, splitList, t, table} from "./core.js";
import {texts} from "../text/signers";

const NAME = "[a-z\\d][a-z\\d._\\-]*"; // the name is a part of the URL, where ".." would not reach the server

/** The fields of a keyless signer's source, and a function that reads them. @param {Record<string, string[]>} stored */
function sourceFields(stored) {
	const inputs = Object.entries(texts.source).map(([list, [label, why]]) => {
		const value = stored[list]?.join(", ");
		return {list, label, why, input: el("input", {id: `source.${list}`, spellcheck: "false", value})};
	});
	const read = () => {
		const lists = inputs.map(({list, input}) => [list, splitList(input.value)]);
		const given = lists.filter(([, entries]) => entries.length > 0);
		return given.length > 0 ? Object.fromEntries(given) : null;
	};
	return {fields: inputs.map(({label, input, why}) => field(label, input, why)), read};
}

/** @param {Api.Signer} signer @returns {string[]} one line for each list of its source */
function sourceLines({source, default_source}) {
	const lists = Object.entries({...source, ...default_source});
	return lists.map(([list, entries]) => `${texts.source[list][0]}: ${entries.join(", ") || texts.noSource}`);
}

/** @param {string} path of the list @param {string[]} taken the existing names @param {Api.Signer} [old] */
async function editSigner(path, taken, old) {
	/** @type {Record<string, any>} */
	const stored = old ?? {};
	const input = (/** @type {string} */ id) => el("input", {id, required: true, spellcheck: "false", autocapitalize: "none", value: stored[id]});
	const area = (/** @type {string} */ id, /** @type {string | undefined} */ text) => el("textarea", {id, required: true, rows: "6", spellcheck: "false"}, text);
	const name = Object.assign(input("name"), {readOnly: old !== undefined, pattern: NAME, title: texts.nameRule}),
		key = area("public_key", stored.public_key),
		issuer = input("issuer"),
		identity = input("identity"),
		root = area("trusted_root", stored.trusted_root && JSON.stringify(stored.trusted_root, null, 2)),
		source = sourceFields(stored.source ?? {});
	/** @type {Record<string, HTMLFieldSetElement>} */
	const groups = {
		key: el("fieldset", {class: "tidy"}, field(texts.publicKey, key, texts.publicKeyWhy)),
		keyless: el("fieldset", {class: "tidy"}, field(texts.issuer, issuer, texts.issuerWhy), field(texts.identity, identity, texts.identityWhy), source.fields, field(texts.root, root, texts.rootWhy)),
	};
	const showGroup = () => {
		for (const [value, group] of Object.entries(groups)) group.hidden = group.disabled = value !== type.value;
	};
	const type = el(
		"select",
		{id: "type", change: showGroup},
		Object.entries(texts.types).map(([value, text]) => el("option", {value, selected: value === stored.type}, text)),
	);
	showGroup();
	const parseRoot = () => {
		try {
			return JSON.parse(root.value);
		} catch {
			throw fieldError(root.id, texts.invalidRoot);
		}
	};
	const save = async () => {
		const chosen = name.value.trim();
		if (!old && taken.includes(chosen)) throw fieldError(name.id, t.nameTaken(chosen));
		if (type.value === "key" && key.value.includes("PRIVATE KEY")) throw fieldError(key.id, texts.privateKey); // never send it
		const body = type.value === "key" ? {public_key: key.value} : {issuer: issuer.value.trim(), identity: identity.value.trim(), trusted_root: parseRoot(), source: source.read()};
		await api(`${path}/${encodeURIComponent(chosen)}`, {method: "PUT", body: {type: type.value, ...body}});
	};
	const content = [field(t.name, name), field(t.type, type), Object.values(groups), old && el("p", {class: "quiet"}, texts.editWhy)];
	await showDialog(old ? texts.editTitle : texts.add, content, t.save, save);
}

/** @param {string} path of the list @param {string} name */
async function deleteSigner(path, name) {
	const change = {method: "DELETE", path: `${path}/${encodeURIComponent(name)}`};
	await changeDialog(texts.deleteTitle(name), texts.deleteWhy, texts.delete, change, {errors: {".409": texts.inUse}});
}

/** @param {string} path of the list @param {Api.Signer[]} signers @param {boolean} mayChange */
export function signerList(path, signers, mayChange) {
	const names = signers.map(one => one.name);
	/** @param {string} label @param {() => Promise<void>} work @param {string} [style] */
	const button = (label, work, style) =>
		mayChange && el("button", {type: "button", class: style, click: () => work()}, label);
	const row = (/** @type {Api.Signer} */ one) =>
		el(
			"tr",
			null,
			el("td", {class: "wraps name"}, one.name),
			el("td", {class: "wide"}, texts.types[one.type], [one.identity, ...sourceLines(one), one.issuer, `SHA-256 ${one.sha256.slice(0, 12)}`].map(text => text && el("span", {class: "detail"}, el("bdi", null, text)))),
			el("td", {class: "number"}, button(texts.edit, () => editSigner(path, names, one)), " ", button(texts.delete, () => deleteSigner(path, one.name), "danger")),
		);
	return [
		el("div", {class: "tools"}, el("p", {class: "quiet"}, texts.why), button(texts.add, () => editSigner(path, names), "main")),
		signers.length > 0 ? table([t.name, t.type, ""], signers.map(row)) : el("div", {class: "empty"}, icon("key"), el("h2", null, texts.none)),
	];
}
