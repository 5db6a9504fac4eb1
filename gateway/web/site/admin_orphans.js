// /admin/orphaned-packages: lists the packages of deleted accounts, and restores them to another owner or purges them.
import {admin, adminPage, changeMenu, findField, menuItem, pageOf, pages} from "./admin";
import {ago, ApiError, confirmDialog, count, deleteOrForce, el, field, icon, showDialog, t, table} from "./core.js";
import {texts} from "../text/admin_orphans";

const PATH = "admin/orphaned-packages";

/** @param {Api.OrphanedPackage} one */
const fullName = one => `${one.owner.login}/${one.name}`;

/** The packages that were deleted together with this account. @param {Api.OrphanedPackage["owner"]} owner */
async function deletedWith(owner) {
	/** @type {Api.OrphanedPackage[]} */
	const all = [];
	for (let after = /** @type {string | null} */ (""); after !== null; ) {
		const {data, next} = await admin(`${PATH}?owner=${owner.login}&per_page=100&after=${after}`);
		all.push(...data);
		after = next;
	}
	return all.filter(one => one.owner.id === owner.id && one.deleted_with_owner);
}

/** Continues after a refusal, and then reports all of them. @param {Api.OrphanedPackage[]} all @param {object} body */
async function restoreEach(all, body) {
	const refusals = [];
	for (const one of all) {
		try {
			await admin(`${PATH}/${one.id}/restore`, {method: "POST", body});
		} catch (error) {
			if (!(error instanceof ApiError) || ![403, 409].includes(error.status)) throw error;
			refusals.push(`${one.name}: ${error.message}`);
		}
	}
	if (refusals.length > 0)
		throw new ApiError([texts.partly(all.length - refusals.length, all.length), ...refusals.slice(0, 5)].join(" "), 0);
}

/** @param {Api.OrphanedPackage} one @param {boolean} whole all packages of its account instead */
async function restore(one, whole) {
	const owner = el("input", {id: "new-owner", name: "new_owner", required: true, maxlength: "255", spellcheck: "false"}),
		name = el("input", {id: "name", name: "name", required: true, spellcheck: "false", value: one.name}),
		force = el("input", {type: "checkbox", name: "force"});
	await showDialog(
		whole ? texts.restoreAllTitle(one.owner.login) : texts.restoreTitle(fullName(one)),
		[
			el("p", null, texts.restoreWhy),
			field(texts.newOwner, owner),
			!whole && field(t.name, name),
			el("label", null, force, texts.force),
		],
		t.restore,
		async () => {
			const body = {new_owner: owner.value.trim(), force: force.checked};
			if (whole) return restoreEach(await deletedWith(one.owner), body);
			return admin(`${PATH}/${one.id}/restore`, {method: "POST", body: {...body, name: name.value.trim()}});
		},
	);
}

/** @param {Api.OrphanedPackage} one */
async function purge(one) {
	const work = () => deleteOrForce(admin, `${PATH}/${one.id}/purge`, "POST");
	await confirmDialog(texts.purgeTitle(fullName(one)), texts.purgeWhy, texts.purgeIt, work, {name: one.name});
}

/** @param {Api.OrphanedPackage} one @param {boolean} mayChange */
function row(one, mayChange) {
	return el(
		"tr",
		{"data-row": true},
		el(
			"td",
			{class: "wide"},
			el("span", {class: "name"}, fullName(one)),
			el("span", {class: "about"}, texts.account(one.owner.id, one.deleted_with_owner)),
		),
		el("td", {class: "number", "data-label": texts.versions}, count(one.version_count)),
		el("td", {class: "time", "data-label": texts.deleted}, ago(one.deleted_at)),
		el("td", {class: "time", "data-label": texts.until}, ago(one.restorable_until)),
		el(
			"td",
			{class: "act"},
			mayChange &&
				changeMenu(
					fullName(one),
					menuItem(texts.restore, () => restore(one, false)),
					one.deleted_with_owner && menuItem(texts.restoreAll, () => restore(one, true)),
					menuItem(texts.purge, () => purge(one)),
				),
		),
	);
}

adminPage(async (_state, mayChange) => {
	const owner = new URLSearchParams(location.search).get("q")?.trim(),
		{data, next} = await pageOf(PATH, [], owner ? {owner} : {});
	return [
		el("div", {class: "tools"}, findField(texts.find)),
		el("p", {class: "quiet"}, texts.about),
		data.length > 0
			? table(
					[[t.name], [texts.versions, "number"], [texts.deleted, "time"], [texts.until, "time"], ["", "act"]],
					data.map((/** @type {Api.OrphanedPackage} */ one) => row(one, mayChange)),
				)
			: next === null && el("div", {class: "empty"}, icon("box"), el("h2", null, texts.none)),
		pages(next),
	];
});
