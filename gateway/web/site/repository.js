// The dialogs that register or edit a source repository, and that link a package to one.
import {api, ApiError, changeDialog, choice, el, field, fieldError, sendChange, session, showDialog, t} from "./core.js";
import {allValues, editedValues} from "./edits";
import {lookUp} from "./grants";
import {texts} from "../text/repository";

/** @typedef {Pick<Api.Repository, "name"> & Partial<Api.Repository>} Draft */

/**
 * Registers a repository, or edits it if `draft` has an ID.
 * @param {string} owner @param {Draft} draft @returns {Promise<Api.Repository>}
 */
export async function editRepository(owner, draft) {
	const {user, organizations, owned_organizations} = await session,
		personal = owner === user?.login,
		setsSource = !organizations.includes(owner) || owned_organizations.includes(owner);
	const input = (/** @type {"name" | "description" | "source_url"} */ name, /** @type {object} */ more) =>
		el("input", {id: `repo-${name}`, name, value: draft[name], autocomplete: "off", ...more});
	const name = input("name", {required: true, maxlength: "100", spellcheck: "false"}),
		description = input("description", {maxlength: "350"}),
		source = input("source_url", {spellcheck: "false", disabled: !setsSource, ...(!setsSource && !draft.id && {value: ""})}),
		visibility = choice(
			t.visibility,
			["private", ...(personal ? [] : ["internal"]), "public"].map(word => [word, t.visibilities[word]]),
			draft.visibility ?? "private",
			() => null,
		);
	visibility.id = "visibility-of-repository";
	const body = () => {
		const values = (draft.id ? editedValues : allValues)({name, description, ...(setsSource && {source_url: source})});
		if (values.source_url === "") values.source_url = null;
		if (visibility.value !== draft.visibility) values.visibility = visibility.value;
		return values;
	};
	const {data} = await showDialog(
		draft.id ? texts.edit : texts.register,
		[
			!draft.id && el("p", null, texts.registerWhy(owner)),
			field(t.name, name),
			field(texts.description, description),
			field(texts.source, source, setsSource ? texts.sourceWhy : texts.sourceOwners),
			field(t.visibility, visibility, texts.visibilityWhy),
		],
		draft.id ? t.save : texts.register,
		() =>
			draft.id
				? sendChange(texts.edit, {method: "PATCH", path: `repos/${draft.full_name}`, body: body()})
				: api(personal ? "user/repos" : `orgs/${owner}/repos`, {method: "POST", body: body()}).catch(error => {
						throw error.status === 404 ? new ApiError(texts.notMember(owner), 404) : error;
					}),
		{
			errors: {
				"name.already_exists": t.nameTaken,
				name: texts.nameRule,
				"source_url.already_exists": texts.sourceTaken,
				"source_url.invalid": texts.sourceRule,
			},
		},
	);
	return data;
}

/** Splits NAME, OWNER/NAME or a source URL. @param {string} text @returns {Draft} */
function parseRepository(text) {
	const name = text.replace(/(\.git)?\/*$/, "").replace(/^.*[/:]/, "");
	return {name, source_url: text.includes(":") ? text : null};
}

/** HOST/PATH, which is the same for the usual ways to write the URL of one repository. @param {string} url */
function sourceKey(url) {
	const address = url.toLowerCase().replace(/^([a-z+]+:\/\/)?([^@/]*@)?|[?#].*/g, "");
	return address.replace(/:(22|80|443)\/|:(?!\d+\/)/, "/").replace(/(\.git)?\/*$/, "");
}

/**
 * Returns the current OWNER/NAME of the repository that a field names. A URL means the repository that has it as its
 * source, or one without a source URL that has both its owner and its name.
 * @param {HTMLInputElement} input @param {string} owner the default @param {(text: string) => string} [unknown] the error
 */
export async function repositoryIn(input, owner, unknown = t.noSuchRepository) {
	const text = input.value.trim(),
		key = text.includes(":") ? sourceKey(text) : null,
		written = key?.replace(/^[^/]*\//, "") ?? (text.includes("/") ? text : `${owner}/${text}`);
	for (const full of new Set([written, ...(key ? [`${owner}/${parseRepository(key).name}`] : [])])) {
		if (!/^\w[\w.-]*\/(?!\.\.?$)[\w.-]+$/.test(full)) continue;
		/** @type {Api.Repository | null} */
		const found = await lookUp(`repos/${full}`);
		if (!found) continue;
		if (key === null || (found.source_url ? sourceKey(found.source_url) === key : full === written)) return found.full_name;
	}
	throw fieldError(input.id, unknown(text));
}

/**
 * Links a package to a repository of its owner, and offers to register one that is unknown.
 * @param {{owner: string, path: string}} here the package @param {HTMLInputElement[]} finder an autocomplete field
 */
export function linkRepository({owner, path}, [input, found]) {
	const register = async () => {
		input.value = (await editRepository(owner, parseRepository(input.value.trim()))).full_name;
		input.dispatchEvent(new Event("input", {bubbles: true}));
		input.form?.requestSubmit();
	};
	const link = async () => {
		const repository = await repositoryIn(input, owner, texts.unknown);
		if (!repository.toLowerCase().startsWith(`${owner}/`)) throw fieldError(input.id, texts.otherOwner(owner));
		return {method: "PUT", path: `${path}/repository`, body: {repository}};
	};
	return changeDialog(
		texts.link,
		[
			el("p", null, texts.linkWhy),
			field(texts.repository, input, found),
			el("p", null, el("button", {type: "button", click: register}, texts.registerThis)),
		],
		t.save,
		link,
		{errors: {repository: texts.unknown}, danger: false},
	);
}
