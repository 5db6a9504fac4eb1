// Explains why a package, a version or a tag is missing, as the error of a pull does, and offers to restore it.
import {
	accountAddress, ago, api, el, fill, icon, list, notFoundPage, notice, nullIfNotFound, session, t, whileBusy,
} from "./core.js";
import {packageHeader} from "./listing";
import {texts} from "../text/missing";

/** @typedef {ReturnType<typeof import("./listing.js").packageHere>} Here */

/** The Restore button, and the place for its error. @param {() => Promise<any>} restore */
function restoreButton(restore) {
	const wrong = el("p", {class: "wrong", role: "alert"});
	const click = () => whileBusy(button, restore).catch(error => fill(wrong, error.message));
	const button = el("button", {type: "button", class: "main", click}, t.restore);
	return [button, wrong];
}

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
	const [button, wrong] = restoreButton(restore);
	return notice(
		"warning",
		el("p", null, texts.deleted(isTag ? reference : reference.slice(0, 19), ago(found.deleted_at)),
			found.deleted_by_rule && texts.byRule(found.deleted_by_rule), state && texts[state], until && texts.until(ago(until))),
		allowed && [el("p", {class: "tags below"}, button), wrong],
	);
}

/** Offers to restore the package if the viewer is an admin of a deleted one with this name. @param {Here} here */
async function deletedPackage({path, owner, name, full}) {
	const deleted = path.replace(/\/packages\/container\/.*/, "/deleted-packages");
	const found = (await session).user && (await list(`${deleted}?after=&per_page=100`, 500).catch(() => null));
	const one = found?.data.find((/** @type {Api.Package} */ each) => each.name === name);
	if (!one) return notFoundPage();
	const [button, wrong] = restoreButton(() => api(`${deleted}/${one.id}/restore`, {method: "POST"}));
	return el(
		"div",
		{class: "empty"},
		icon("box"),
		el("h1", null, texts.title(full)),
		one.restorable_until && el("p", null, texts.permanent, ago(one.restorable_until)),
		el("div", {class: "line"}, button, el("a", {class: "button", href: accountAddress(owner)}, t.toPackages)),
		wrong,
	);
}

/** See missingPage() in listing.js. @param {Here} here @param {string} [id] */
export async function deletedPage(here, id) {
	const about = id && (await api(`${here.path}?include=viewer`).catch(nullIfNotFound))?.data;
	if (!about) return deletedPackage(here);
	const found = /^[1-9]\d{0,17}$/.test(id) &&
		(await api(`${here.path}/versions/last-deletion?version_id=${id}`)).data.deletion;
	if (!found) return notFoundPage();
	return [
		await packageHeader(here, "versions", about),
		await deletionNotice(here.path, found.digest, about.viewer),
		el("p", {class: "more"}, el("a", {href: here.below("versions")}, t.allTagsAndVersions)),
	];
}
