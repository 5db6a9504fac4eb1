// The README of a package and its editor.
import {ApiError, api, card, el, field, fill, notice, showDialog, showToast, t} from "./core.js";
import {markdownView} from "./markdown";
import {readme} from "../text/readme";

/** @param {Api.Readme} file */
function textOf(file) {
	const bytes = atob(file.content.replace(/\s/g, ""));
	return new TextDecoder().decode(Uint8Array.from(bytes, byte => byte.charCodeAt(0)));
}

/** Returns null for the README of the linked repository. @param {Api.Readme | null} file */
function ownFile(file) {
	return file && !new URL(file.url).pathname.startsWith("/api/v3/repos/") ? file : null;
}

/** @param {string} path @returns {Promise<Api.Readme | null>} */
async function loadReadme(path) {
	return (await api(`${path}?include=readme`)).data.readme;
}

/** Resolves when the text is saved. @param {string} path @param {Api.Readme | null} base @param {string | null} source */
function showEditor(path, base, source) {
	const input = el("textarea", {id: "readme-text", rows: "18", dir: "auto", "data-verbatim": true, spellcheck: "false"}, base && textOf(base));
	const editor = field(readme.content, input, readme.hint),
		preview = el("div", {class: "preview", hidden: true, tabindex: "0"}),
		conflict = el("div");
	const show = (/** @type {boolean} */ previewing) => {
		editor.hidden = previewing;
		preview.hidden = !previewing;
		fill(preview, previewing && markdownView(input.value, source));
		buttons.forEach((button, at) => button.setAttribute("aria-pressed", String(previewing === (at === 1))));
	};
	const buttons = [readme.write, readme.preview].map((label, at) =>
		el("button", {type: "button", "aria-pressed": String(at === 0), click: () => show(at === 1)}, label),
	);
	const save = async () => {
		const content = btoa(Array.from(new TextEncoder().encode(input.value), byte => String.fromCharCode(byte)).join(""));
		try {
			await api(`${path}/readme`, {method: "PUT", body: {content, base_sha: base?.sha ?? ""}});
		} catch (error) {
			if (!(error instanceof ApiError) || error.status !== 409) throw error;
			base = ownFile(await loadReadme(path));
			const theirs = el("pre", {class: "preview", tabindex: "0"}, base ? textOf(base) : t.noReadme);
			fill(conflict, notice("warning", el("p", null, readme.theirs), theirs));
			throw new ApiError(readme.conflict, 409);
		}
	};
	const saved = showDialog("README", [el("div", {class: "switch"}, buttons), editor, preview, conflict], t.save, save);
	input.focus();
	return saved;
}

/**
 * The package's own README or that of its repository. Admins get a button that opens the editor.
 * @param {string} path the package in the API @param {Required<Api.PackageFull>} about @param {string | null} source
 */
export function readmeCard(path, about, source) {
	const admin = about.viewer.role === "admin",
		file = about.readme;
	if (!file && !admin) return null;
	const edit = () => showEditor(path, ownFile(file), source).then(() => showToast(t.saved));
	const button = admin && el("button", {type: "button", id: "edit-readme", click: edit}, ownFile(file) ? t.editReadme : t.writeReadme);
	const inherited = file && !ownFile(file) && about.repository;
	// A chart usually has a README of its own, which is shown above.
	const content = !file && about.kind === "chart" ? el("p", {class: "below"}, button) : card(
		["README ", inherited && el("span", {class: "quiet"}, t.readmeOf(inherited.full_name))],
		file ? markdownView(textOf(file), source) : el("p", {class: "quiet"}, t.noReadme),
		button,
	);
	return el("div", {class: "readme", id: "readme"}, content);
}
