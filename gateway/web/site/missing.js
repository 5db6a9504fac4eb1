// Explains why a package has no such tag or digest, as the error of a pull does, and offers to restore it.
import {ago, api, el, fill, notice, t, whileBusy} from "./core.js";
import {texts} from "../text/missing";

/**
 * Returns null if the viewer knows of no deletion.
 * @param {string} path of the package @param {string} reference
 * @param {Api.PackageFull["viewer"]} viewer
 */
export async function deletionNotice(path, reference, viewer) {
	if (!/^(\w[\w.-]{0,127}|sha256:[\da-f]{64}|sha512:[\da-f]{128})$/.test(reference)) return null;
	/** @type {Api.LastDeletion["deletion"]} */
	const found = (await api(`${path}/versions/last-deletion?${new URLSearchParams({reference})}`)).data.deletion;
	if (!found) return null;
	const {state, digest, restorable_until: until} = found,
		isTag = !reference.includes(":");
	const allowed = state === "live" ? isTag && viewer?.actions.push.allowed :
		state === "restorable" && viewer?.role === "admin";
	const restore = async () => {
		if (state === "restorable") await api(`${path}/versions/${found.version_id}/restore`, {method: "POST"});
		// The tag may have been deleted before its image.
		if (isTag && (await api(`${path}/versions?tag=${reference}`)).data.length === 0)
			await api(`${path}/tags/${reference}`, {method: "PUT", body: {digest, base_digest: ""}});
	};
	const wrong = el("p", {class: "wrong", role: "alert"});
	const click = () => whileBusy(button, restore).catch(error => fill(wrong, error.message));
	const button = el("button", {type: "button", class: "main", click}, t.restore);
	return notice(
		"warning",
		el("p", null, texts.deleted(isTag ? reference : reference.slice(0, 19), ago(found.deleted_at)),
			found.deleted_by_rule && texts.byRule(found.deleted_by_rule), state && texts[state], until && texts.until(ago(until))),
		allowed && [el("p", {class: "tags below"}, button), wrong],
	);
}
