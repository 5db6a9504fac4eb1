// The dialog that copies a version to another package.
import {api, el, field, notice, showDialog, showInfo} from "./core.js";

/** @param {Api.VersionCopy} copy */
async function showResult(copy) {
	const [owner, ...name] = copy.package.split("/");
	const path = `users/${owner}/packages/container/${encodeURIComponent(name.join("/"))}/versions/${copy.version_id}`;
	const version = await api(path).catch(() => null);
	const reference = copy.tag ? `${copy.package}:${copy.tag}` : `${copy.package}@${copy.digest.slice(0, 19)}`;
	const warnings = [...copy.kept_tags.map(texts.keptTag), ...copy.warnings];
	const link = version ? el("a", {href: new URL(version.data.html_url).pathname}, reference) : reference;
	showInfo(texts.copied, [el("p", null, link), ...warnings.map(text => notice("warning", text))]);
}

/** @param {string} path of the version in the API @param {string} owner @param {string} [tag] */
export function copyDialog(path, owner, tag = "") {
	const target = el("input", {id: "copy-package", name: "package", required: true, value: `${owner}/`});
	const newTag = el("input", {id: "copy-tag", name: "tag", maxlength: "128", value: tag});
	const content = [
		el("p", null, texts.explanation),
		field(texts.package, target, texts.packageHint),
		field(texts.tag, newTag, texts.tagHint),
	];
	const send = () =>
		api(`${path}/copy`, {method: "POST", body: {package: target.value.trim(), tag: newTag.value.trim() || undefined}});
	const errors = {package: texts.invalidPackage, tag: texts.invalidTag};
	showDialog(texts.title, content, texts.copy, send, {errors}).then(response => showResult(response.data));
	target.setSelectionRange(target.value.length, target.value.length);
}
