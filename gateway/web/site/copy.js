// The dialog that copies a version to another package.
import {api, ApiError, confirmDialog, el, field, notice, showDialog, showInfo} from "./core.js";
import {moveTag} from "./tag_force";
import {texts} from "../text/copy";

/** @param {string} fullName OWNER/NAME */
function packagePath(fullName) {
	const [owner, ...name] = fullName.split("/");
	return `users/${encodeURIComponent(owner)}/packages/container/${encodeURIComponent(encodeURIComponent(name.join("/")))}`;
}

/** @param {Api.VersionCopy} copy */
async function showResult(copy) {
	const version = await api(`${packagePath(copy.package)}/versions/${copy.version_id}`).catch(() => null);
	const reference = copy.tag ? `${copy.package}:${copy.tag}` : `${copy.package}@${copy.digest.slice(0, 19)}`;
	const warnings = [...copy.revoked.map(texts.revoked), ...copy.kept_tags.map(texts.keptTag), ...copy.warnings];
	const refusal = copy.pull_refusal;
	if (refusal) warnings.unshift(refusal.rule === "waiting" ? texts.waiting : texts.refused(refusal.message));
	const link = version ? el("a", {href: new URL(version.data.html_url).pathname}, reference) : reference;
	showInfo(texts.copied, [el("p", null, link), ...warnings.map(text => notice("warning", text))]);
}

/** @param {any} result a response, or `confirm`, which opens the next dialog */
const confirmed = result => result.confirm?.() ?? result;

/** @param {string} path of the version in the API @param {string} owner @param {string} [tag] */
export function copyDialog(path, owner, tag = "") {
	const target = el("input", {id: "copy-package", name: "package", required: true, value: `${owner}/`});
	const newTag = el("input", {id: "copy-tag", name: "tag", maxlength: "128", value: tag});
	const content = [
		el("p", null, texts.explanation),
		field(texts.package, target, texts.packageHint),
		field(texts.tag, newTag, texts.tagHint),
	];
	const submit = async () => {
		const body = {package: target.value.trim(), tag: newTag.value.trim() || undefined};
		const current = body.tag && (await api(`${packagePath(body.package)}/tags/${encodeURIComponent(body.tag)}`).catch(() => null));
		const base = current ? current.data.digest : "";
		const send = (more = {}) =>
			api(`${path}/copy`, {method: "POST", body: {...body, base_digest: body.tag && base, ...more}});
		if (!base || base === (await api(path)).data.name) {
			const response = await send();
			// The ID also recognizes the version's own package under a former name.
			if (path.endsWith(`/${response.data.version_id}`) && (base || !body.tag)) throw new ApiError(texts.same, 0);
			return response;
		}
		// The server explains the rule. The empty base prevents an unconfirmed move if the rule was just removed.
		if (current && current.data.fixed_by) return send({base_digest: ""});
		const warning = el("p", null, texts.moveWhy(`${body.package}:${body.tag}`, base.slice(0, 19)));
		return {confirm: () => confirmDialog(texts.moveTitle, warning, texts.move, () => moveTag(send))};
	};
	const errors = {package: texts.invalidPackage, tag: texts.invalidTag};
	showDialog(texts.title, content, texts.copy, submit, {errors})
		.then(confirmed)
		.then(response => showResult(response.data));
	target.setSelectionRange(target.value.length, target.value.length);
}
