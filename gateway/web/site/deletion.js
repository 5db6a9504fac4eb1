// The dialogs that delete, restore and purge versions. A dry run first shows which versions will be affected or kept,
// and why.
import {ago, api, ApiError, command, confirmDialog, count, deleteOrForce, el, fill, isForcible, notice, nullIfNotFound, parseDuration, redraw, showDialog, showInfo, showToast, size, spellDuration, splitList, t, untilChanged, whileBusy} from "./core.js";
import {addPartialMatches, exemptionNotice, partialMatchNotice, pauseNotice} from "./cleanup_notices";
import {texts} from "../text/deletion";

const SHOWN = 50;
const IDS_MAX = 1000; // in one request
const IMAGE_KINDS = /** @type {const} */ (["image", "index", "artifact"]);
const PAGES_MAX = 1000; // of a preview, with 1,000 versions each
/** Groups the requests of one deletion, so that they can be undone together. */
const runHeader = untilChanged(() => ({"X-Packhouse-Run": crypto.getRandomValues(new BigUint64Array(1))[0].toString(16)}));

/** @typedef {{id: number, name: string, tags: string[], reason?: string, parts?: Brief[], partCount?: number, attached?: boolean, held?: boolean, last?: boolean}} Brief */
/** @typedef {{deleted: Brief[], deferred: Brief[], refused: Brief[], pause?: Api.CleanupPause, partial?: Api.PartialMatches, freed?: Freed}} Effects */
/** @typedef {{bytes: number, at: string}} Freed */

/** @param {Brief} one */
function line(one) {
	const parts = one.parts?.length ?? one.partCount ?? 0;
	return el(
		"li",
		null,
		one.tags.length > 0
			? el("strong", null, one.tags.slice(0, 20).join(", "), one.tags.length > 20 && ` ${t.andMore(one.tags.length - 20)}`)
			: el("code", null, one.name.slice(0, 19)),
		parts > 0 && el("span", {class: "quiet"}, ` ${t.withParts(parts)}`),
		one.reason && el("span", {class: "quiet"}, ` ${one.reason}`),
	);
}

/** @param {string} title @param {Brief[]} versions @param {string} why */
function group(title, versions, why) {
	return (
		versions.length > 0 &&
		el(
			"section",
			{class: "effects"},
			el("h3", null, `${title} `, el("span", {class: "number"}, `(${count(versions.length)})`)),
			why !== "" && el("p", {class: "quiet"}, why),
			el(
				"ul",
				{tabindex: versions.length > 3 && "0"}, // it may scroll
				versions.slice(0, SHOWN).map(line),
				versions.length > SHOWN && el("li", {class: "quiet"}, t.andMore(versions.length - SHOWN)),
			),
		)
	);
}

/** "30 days": how long this registry keeps deleted versions. */
async function restoreWindow() {
	return spellDuration((await api("meta")).data.limits.restore_window_seconds);
}

/** @param {Freed | undefined} freed @param {{freed_size?: number, freed_at?: string}} page */
const addFreed = (freed, {freed_size = 0, freed_at}) =>
	freed_at ? {bytes: (freed?.bytes ?? 0) + freed_size, at: freed_at} : freed;

/** @param {Freed | undefined} freed */
const freedNote = freed =>
	freed && el("p", null, freed.bytes > 0 ? texts.frees(size(freed.bytes), ago(freed.at)) : texts.freesNothing);

/** @param {Effects} effects @param {string} restorable from restoreWindow() */
function effectsOf({deleted, deferred, refused, pause, freed}, restorable) {
	return [
		pauseNotice(pause),
		group(t.goesNow, deleted, ""),
		group(t.waits, deferred.filter(one => !one.attached && !one.held), t.waitsWhy),
		group(texts.held, deferred.filter(one => one.held && !one.attached), texts.heldWhy),
		group(texts.attached, deferred.filter(one => one.attached), texts.attachedWhy),
		group(t.refused, refused, ""),
		deleted.length > 0 && freedNote(freed),
		deleted.length + deferred.length > 0 && el("p", {class: "quiet"}, texts.canBeRestored(restorable)),
	];
}

/** @param {Brief[]} list @param {Brief[]} more */
function add(list, more) {
	const known = new Set(list.map(one => one.id));
	list.push(...more.filter(one => !known.has(one.id)));
}

/** @param {Api.PackageVersion} version @returns {Brief} */
const briefOf = ({id, name, metadata}) => ({id, name, tags: metadata.container.tags});

/** The IDs of these versions and of their parts. @param {Brief[]} versions */
const idsWithParts = versions => new Set(versions.flatMap(one => [one, ...(one.parts ?? [])]).map(one => one.id));

/**
 * The versions that these indexes list (up to 100 each), with the reason that applies if they are kept.
 * @param {string} path @param {Api.PackageVersion[]} indexes that will be deleted @returns {Promise<Brief[]>}
 */
async function listedVersions(path, indexes) {
	const pages = await Promise.all(indexes.map(one => api(`${path}/versions?parent=${one.name}&per_page=100&after=`)));
	return pages.flatMap(page => page.data).map((/** @type {Api.PackageVersion} */ part) => {
		const shared = part.parents.some(digest => !indexes.some(one => one.name === digest)),
			brief = briefOf(part);
		return {...brief, reason: shared ? texts.partShared : brief.tags.length > 0 ? texts.partTagged : texts.partProtected};
	});
}

/**
 * The route for a single version decides whether a version can be deleted. The bulk route considers the allowed ones
 * together: it adds the parts of `images`, and says which one must stay as the last tagged version.
 * The `guarded` versions are held or protected: they are deleted only by force, and without their parts.
 * @param {string} path of the package @param {Api.PackageVersion[]} versions
 */
async function preview(path, versions) {
	/** @type {Effects} */
	const effects = {deleted: [], deferred: [], refused: []};
	const plans = /** @type {Map<Api.PackageVersion, any>} */ (new Map()),
		attachments = /** @type {Brief[]} */ ([]),
		kept = /** @type {Brief[]} */ ([]),
		guarded = /** @type {Brief[]} */ ([]);
	for (const version of versions) {
		try {
			plans.set(version, (await api(`${path}/versions/${version.id}?dry_run=true`, {method: "DELETE"})).data);
		} catch (error) {
			if (!(error instanceof ApiError) || error.status === 0 || error.status >= 500) throw error;
			if (!isForcible(error)) effects.refused.push({...briefOf(version), reason: error.message});
			else guarded.push({...briefOf(version), reason: error.code === "deletion_held" ? texts.reasons.held : t.reasons.protected});
		}
	}
	const bulk = await bulkDeleteVersions(path, {kinds: [...IMAGE_KINDS, "child"], dry_run: true}, [...plans.keys()]);
	const last = bulk.refused.filter(one => one.last),
		allowed = [...plans.keys()].filter(version => !last.some(({id}) => id === version.id));
	effects.refused.push(...last);
	for (const data of allowed.map(version => plans.get(version))) {
		add(effects.deleted, data.deleted);
		add(effects.deferred, data.deferred.map((/** @type {Brief} */ one) =>
			({...one, attached: Boolean(data.attached_to), held: data.held})));
		add(attachments, data.about);
	}
	const images = bulk.deleted.filter(image => allowed.some(one => one.id === image.id && one.subject === null)),
		included = idsWithParts(images);
	if (bulk.refused.length === last.length) effects.freed = bulk.freed;
	effects.deleted = [...images, ...effects.deleted.filter(one => !included.has(one.id))];
	effects.deferred = effects.deferred.filter(one => !included.has(one.id));

	const indexes = allowed.filter(one => one.kind === "index" && effects.deleted.some(({id}) => id === one.id)),
		listed = idsWithParts([...effects.deleted, ...effects.deferred, ...effects.refused]);
	for (const part of [...(await listedVersions(path, indexes)), ...attachments])
		if (!listed.has(part.id)) add(kept, [{reason: texts.partProtected, ...part}]);
	return {effects, images, kept, guarded};
}

/**
 * Offers to remove tags instead of deleting versions that have other tags too: the tags that the filter matches, or
 * any one tag of a single version.
 * @param {string} path @param {Api.PackageVersion[]} versions @param {(tag: string) => boolean} matches
 */
function tagRemoval(path, versions, matches) {
	const all = versions.flatMap(one => one.metadata.container.tags),
		immutable = new Set(versions.flatMap(one => one.immutable_tags ?? []));
	const removable = all.filter(tag => !immutable.has(tag)),
		matched = removable.filter(matches);
	const single = versions.length === 1 ? removable.slice(0, 8).map(tag => [tag]) : [];
	const choices = matched.length > 0 && matched.length < all.length ? [matched] : single;
	const failed = el("p", {class: "wrong", role: "alert"});
	const remove = async (/** @type {string[]} */ tags) => {
		for (const tag of tags) {
			const digest = versions.find(one => one.metadata.container.tags.includes(tag))?.name;
			await deleteOrForce(api, `${path}/tags/${encodeURIComponent(tag)}?base_digest=${digest}`).catch(error => {
				if (error.status === 409) throw new ApiError(texts.tagMoved(tag), 409);
				nullIfNotFound(error);
			});
		}
		failed.closest("dialog")?.close();
	};
	const buttons = choices.map(tags => {
		const label = tags.length <= 3 ? texts.removeOnly(tags.join(", ")) : texts.removeMatching(tags.length);
		const click = () => whileBusy(button, () => remove(tags)).catch(error => fill(failed, error.message));
		const button = el("button", {type: "button", class: "wraps", click}, label);
		return button;
	});
	// The text takes the initial focus. Otherwise the first button would, and Enter would remove a tag.
	const why = el("p", {tabindex: "-1", autofocus: true}, texts.removeWhy);
	return all.length > 1 && buttons.length > 0 && notice("", why, el("p", {class: "tags below"}, buttons), failed);
}

/**
 * Reads the versions again, and returns them with the tags that the user has not seen.
 * @param {string} path @param {Api.PackageVersion[]} versions @param {Effects} effects as shown in the dialog
 */
async function reread(path, versions, {deleted, deferred}) {
	const current = /** @type {Api.PackageVersion[]} */ ([]),
		added = /** @type {string[]} */ ([]);
	for (const version of versions) {
		/** @type {Api.PackageVersion} */
		const now = (await api(`${path}/versions/${version.id}`).catch(nullIfNotFound))?.data ?? version;
		const shown = [...deleted, ...deferred].find(one => one.id === version.id)?.tags ?? [];
		const known = new Set([...version.metadata.container.tags, ...shown]);
		current.push(now);
		added.push(...now.metadata.container.tags.filter(tag => !known.has(tag)));
	}
	return {current, added};
}

/** @param {string} path @param {Api.PackageVersion} image */
async function deleteWithParts(path, image) {
	// This dry run protects the last tagged version, so `force` can spare the bulk route its search for it.
	await api(`${path}/versions/${image.id}?dry_run=true`, {method: "DELETE"});
	const {refused} = await bulkDeleteVersions(path, {force: true}, [image]);
	if (refused.length > 0) throw new ApiError(texts.justRefused(refused[0].reason ?? ""), 409);
}

/**
 * Deletes the versions, and returns those that failed. The images are first, in the order of the preview: a shared part
 * is deleted with the last of its images, and a signature that is deleted before its image counts as revoked. The
 * forced ones are last, because the preview has counted on their tags.
 * @param {string} path @param {Api.PackageVersion[]} versions @param {Brief[]} images from preview()
 * @param {number[]} revoked IDs of protected referrers @param {Brief[]} forced
 */
async function deleteEach(path, versions, images, revoked, forced) {
	const failed = /** @type {Brief[]} */ ([]);
	const first = images.flatMap(image => versions.filter(one => one.id === image.id));
	const unforced = versions.filter(version => !forced.some(one => one.id === version.id));
	for (const version of new Set([...first, ...unforced, ...versions])) {
		const {id} = version,
			hasParts = images.some(one => one.id === id && one.parts),
			query = [revoked.includes(id) && "dependents=revoke", forced.some(one => one.id === id) && "force=true"],
			single = [`${path}/versions/${id}`, query.filter(Boolean).join("&")].filter(Boolean).join("?");
		await (hasParts ? deleteWithParts(path, version) : api(single, {method: "DELETE", headers: runHeader()}))
			// If the package is still accessible, 404 means that the version is already deleted.
			.catch(error => (error.status === 404 ? api(path) : Promise.reject(error)))
			.catch(error => failed.push({...briefOf(version), reason: error.message}));
	}
	return failed;
}

/**
 * Shows the effects of deleting the versions, and deletes them after confirmation. If a version receives a tag in the
 * meantime, deletes nothing and asks again.
 * @param {string} path @param {Api.PackageVersion[]} versions
 * @param {(tag: string) => boolean} matches the list's filter @param {() => void} [done] called after the deletion
 * @param {HTMLElement} [changed] explains why the user is asked again
 */
export async function deletion(path, versions, matches, done, changed) {
	const [{effects, images, kept, guarded}, restorable] = await Promise.all([preview(path, versions), restoreWindow()]);
	const attached = effects.deferred.filter(one => one.attached).map(one => one.id),
		revokes = el("input", {type: "checkbox", id: "revoke"}),
		revocation = attached.length > 0 && el("label", null, revokes, texts.revokeNow);
	const refused = new Set(effects.refused.map(one => one.id)),
		removal = tagRemoval(path, versions, matches);
	const planned = (/** @type {Brief[]} */ forced) => effectsOf({
		...effects,
		deleted: [...effects.deleted, ...forced.map(one => ({...one, reason: undefined}))],
		refused: [...effects.refused, ...kept],
		freed: forced.length > 0 ? undefined : effects.freed, // the preview is not forced
	}, restorable);
	let left = versions.filter(one => !refused.has(one.id)),
		failed = /** @type {Brief[]} */ ([]),
		gone = 0,
		partial = false;
	if (left.length === 0) return void showInfo(t.nothingToDelete, [changed, ...planned([]), removal]);
	const forces = el("input", {type: "checkbox", id: "force", change: () => update()}),
		warning = el("div", {class: "wrong", role: "alert"}),
		override = guarded.length > 0 && el("div", null, warning, el("label", null, forces, t.deleteAnyway)),
		outcome = el("div", {class: "content"}),
		shown = el("div", {class: "content"}, changed, override, outcome, revocation, removal);
	const stillGuarded = () => guarded.filter(one => left.some(({id}) => id === one.id)),
		forced = () => (forces.checked ? stillGuarded() : []),
		chosen = () => left.filter(one => forces.checked || !guarded.some(({id}) => id === one.id));
	/** Makes the lists and the button show what a confirmation deletes. */
	const update = () => {
		const submit = /** @type {HTMLButtonElement | undefined} */ (shown.closest("form")?.querySelector("[type=submit]"));
		if (stillGuarded().length === 0 && override) override.remove();
		fill(warning, group(t.guarded, stillGuarded(), t.guardedWhy));
		fill(outcome, gone === 0 ? planned(forced()) : group(texts.notDeleted, failed, ""));
		if (!submit) return;
		fill(submit, t.deleteVersions(chosen().length));
		submit.disabled = chosen().length === 0;
	};
	update(); // showDialog() needs the content to place the focus
	showDialog(
		t.deleteTitle,
		shown,
		t.deleteVersions(chosen().length),
		async () => {
			const wanted = chosen(),
				overridden = forced();
			const {current, added} = await reread(path, left, effects);
			if (added.length > 0) {
				const names = added.slice(0, 20).join(", ") + (added.length > 20 ? ` ${t.andMore(added.length - 20)}` : "");
				// The notice takes the focus, so that screen readers announce it and a second Enter deletes nothing.
				const why = el("p", {tabindex: "-1", autofocus: true}, texts.tagsAdded(names));
				await deletion(path, current, matches, done, notice("warning", why));
				return false;
			}
			failed = await deleteEach(path, wanted, images, revokes.checked ? attached : [], overridden);
			if (failed.length === 0) return true;
			left = left.filter(one => !wanted.includes(one) || failed.some(({id}) => id === one.id));
			gone += wanted.length - failed.length;
			if (gone === 0) throw new ApiError([...new Set(failed.map(one => one.reason))].slice(0, 3).join(" "), 409);
			partial = true;
			if (removal) removal.remove();
			update();
			throw new ApiError(texts.partly(gone, failed.length), 409);
		},
		{danger: true, cancelled: () => partial && done?.()},
	).then(deleted => {
		partial = false;
		if (deleted) done?.();
	});
	update();
	return undefined;
}

/**
 * Restores or purges a selection page by page.
 * @param {string} address of the route @param {Api.DeletedImageQuery} query
 */
async function applyToDeleted(address, query) {
	const images = /** @type {Brief[]} */ ([]),
		refused = /** @type {Brief[]} */ ([]);
	let cursor, freed, exempt;
	do {
		/** @type {Api.DeletedImageResult} */
		const page = (await api(address, {method: "POST", body: {...query, cursor}})).data;
		for (const {parts, tags_in_use: used, ...one} of page.images)
			images.push({...one, partCount: parts, reason: used && texts.tagsInUse(used.join(", "))});
		refused.push(...page.refused.map(one => ({...one, reason: texts.reasons[one.reason]})));
		freed = addFreed(freed, page);
		exempt = page.exempt_until;
		cursor = page.cursor;
	} while (cursor !== null);
	return {images, refused, freed, exempt};
}

/**
 * Shows which deleted images a selection has, and restores or purges exactly those after confirmation.
 * @param {string} path @param {"restore" | "purge"} verb @param {Api.DeletedImageQuery} query
 * @param {string} name of the package
 */
export async function restoreOrPurge(path, verb, query, name) {
	const address = `${path}/versions/${verb}`,
		{title, heading, action, nothing} = texts[verb];
	const {images, refused, freed, exempt} = await applyToDeleted(address, {...query, dry_run: true});
	const content = el("div", {class: "content"}, group(heading, images, ""), group(texts.skipped, refused, ""),
		images.length > 0 && exemptionNotice(exempt));
	if (images.length === 0) return void showInfo(nothing, content).then(redraw);
	const send = async () => {
		const late = [];
		// An image that cedes a tag must not be restored by an earlier request than the tag's last holder.
		const ordered = [...images.filter(one => !one.reason), ...images.filter(one => one.reason)];
		for (let at = 0; at < ordered.length; at += IDS_MAX) {
			const ids = ordered.slice(at, at + IDS_MAX).map(one => one.id);
			late.push(...(await applyToDeleted(address, {ids, run: query.run})).refused);
		}
		return late;
	};
	if (verb === "purge") content.append(el("div", null, freedNote(freed), el("p", null, texts.irreversible)));
	const confirmed = verb === "purge"
		? confirmDialog(title, content, action(images.length), send, {name})
		: showDialog(title, content, action(images.length), send);
	return void confirmed.then(async late => {
		if (late.length > 0) await showInfo(title, group(texts.skipped, late, ""));
	});
}

/** Completes the deferred deletion of a referrer. @param {string} path @param {Api.PackageVersion} version */
export function revoke(path, version) {
	const content = el("p", null, el("code", null, version.name.slice(0, 19)), " ", texts.revokeWhy);
	const send = () => deleteOrForce(api, `${path}/versions/${version.id}?dependents=revoke`);
	showDialog(texts.revokeTitle, content, t.revokeNow, send, {danger: true});
}

/** Completes a deletion that waits for a hold. @param {string} path @param {Api.PackageVersion} version */
export function overrideHold(path, version) {
	const content = el("p", null, el("code", null, version.name.slice(0, 19)), " ", texts.overrideWhy),
		address = `${path}/versions/${version.id}`;
	const send = async () => {
		// If it has been restored, it may have tags and protections that the dialog does not name.
		if (await api(address).catch(nullIfNotFound)) throw new ApiError(texts.restoredMeanwhile, 409);
		await api(`${address}?dependents=refuse&force=true`, {method: "DELETE", headers: runHeader()}).catch(nullIfNotFound);
	};
	showDialog(texts.overrideTitle, content, t.deleteAnyway, send, {danger: true});
}

/** Spells out the valid durations of the form. @param {FormData} form */
function durationsOf(form) {
	return Object.entries({older: t.olderThan, unused: t.notPulledFor}).flatMap(([name, label]) => {
		const seconds = parseDuration(String(form.get(name)));
		return seconds > 0 ? [el("p", null, label, " ", el("strong", null, spellDuration(seconds)))] : [];
	});
}

/** @param {FormData} form */
function conditionsOf(form) {
	const before = (/** @type {string} */ name) => {
		const text = String(form.get(name)),
			seconds = parseDuration(text);
		if (!(seconds <= 3650 * 86400)) throw new ApiError(texts.invalidDuration(text), 0);
		return seconds > 0 && new Date(Date.now() - seconds * 1000).toISOString().replace(/\.\d+/, "");
	};
	const tags = splitList(String(form.get("tags") ?? ""));
	if (form.get("which") === "tags" && tags.length === 0) throw new ApiError(texts.noPattern, 0);
	return Object.fromEntries(
		Object.entries({
			older_than: before("older"),
			last_pulled_before: before("unused"),
			tags: form.get("which") === "tags" && tags,
			untagged: form.get("which") === "untagged",
			keep: Number(form.get("keep")),
			ignore_pulls: form.has("ignore_pulls"),
			kinds: IMAGE_KINDS,
		}).filter(([, value]) => value),
	);
}

/**
 * Runs a bulk deletion page by page.
 * @param {string} path @param {Api.VersionQuery} rules @param {(effects: Effects) => boolean} goesOn
 */
async function bulkDelete(path, rules, goesOn) {
	/** @type {Effects} */
	const effects = {deleted: [], deferred: [], refused: []};
	let cursor = null;
	for (let pages = 0; pages < PAGES_MAX; pages++) {
		const {data} = await api(`${path}/versions/delete`, {
			method: "POST",
			body: {...rules, ...(cursor && {cursor})},
			headers: runHeader(),
		});
		add(effects.deleted, data.deleted);
		add(effects.deferred, data.deferred);
		add(
			effects.refused,
			data.refused.map((/** @type {Brief} */ one) => ({
				...one,
				reason: t.reasons[one.reason ?? ""],
				last: one.reason === "last_tagged",
			})),
		);
		effects.freed = addFreed(effects.freed, data);
		effects.pause = data.cleanup_pause;
		effects.partial = addPartialMatches(effects.partial, data.partial_matches);
		cursor = data.cursor;
		if (cursor === null || !goesOn(effects)) break;
	}
	return effects;
}

/**
 * Like bulkDelete(), but restricted to these versions; sends no request if there are none.
 * @param {string} path @param {Api.VersionQuery} rules @param {{id: number}[]} versions
 */
async function bulkDeleteVersions(path, rules, versions) {
	const ids = versions.map(one => one.id).sort((a, b) => b - a),
		results = [];
	for (let at = 0; at < ids.length; at += IDS_MAX)
		results.push(await bulkDelete(path, {...rules, ids: ids.slice(at, at + IDS_MAX)}, () => true));
	const freed = results.length === 1 ? results[0].freed : undefined;
	return {deleted: results.flatMap(one => one.deleted), refused: results.flatMap(one => one.refused), freed};
}

/** Explains the fields that the API has rejected. @param {ApiError} error */
const conditionError = error => texts.invalid[error.errors?.[0]?.field?.match(/^\w+/)?.[0] ?? ""] ?? error.message;

/** @param {string} name @param {string} label @param {Record<string, any>} attributes */
function field(name, label, attributes) {
	return el(
		"div",
		{class: "field"},
		el("label", {for: name}, label),
		el("input", {id: name, name, ...attributes}),
	);
}

function ruleFields() {
	const which = (/** @type {string} */ value, /** @type {string} */ text, /** @type {boolean} */ checked) =>
		el("label", null, el("input", {type: "radio", name: "which", value, checked}), text);
	return [
		el(
			"fieldset",
			null,
			el("legend", null, t.which),
			which("untagged", t.untagged, true),
			which("tags", t.tagsLike, false),
		),
		field("tags", t.patterns, {placeholder: texts.example, spellcheck: "false"}),
		el(
			"div",
			{class: "fields"},
			field("older", t.olderThan, {value: "30d"}),
			field("unused", t.notPulledFor, {placeholder: texts.durationExample}),
			field("keep", t.keepNewest, {type: "number", min: "0", max: "1000000"}),
		),
		el("label", null, el("input", {type: "checkbox", name: "ignore_pulls"}), texts.ignorePulls),
	];
}

/** The form of POST …/versions/delete; the same as a command for a nightly job. @param {string} path */
export function cleanUp(path) {
	const seen = el("div", {class: "tidy", "aria-live": "polite"}),
		fields = el("div", {class: "tidy"}, ruleFields());
	let stopped = false,
		/** @type {any} */ previewed = null; // the conditions and the versions that are shown
	const look = el(
		"button",
		{
			type: "button",
			click: () =>
				whileBusy(look, async () => {
					const form = new FormData(/** @type {HTMLFormElement} */ (fields.closest("form"))),
						rules = conditionsOf(form);
					stopped = false;
					const restorable = await restoreWindow();
					const stop = el("button", {type: "button", click: () => (stopped = true)}, t.stop);
					fill(seen, t.looking(0), stop);
					const effects = await bulkDelete(path, {...rules, dry_run: true}, so => {
						fill(seen, t.looking(so.deleted.length), stop);
						return !stopped;
					});
					previewed = stopped ? null : {rules, versions: [...effects.deleted, ...effects.deferred]};
					const script = `curl -fsS -H "Authorization: Bearer $TOKEN" ${location.origin}/api/v3/${path}/versions/delete -d '${JSON.stringify(
						rules,
					)}'`;
					fill(
						seen,
						durationsOf(form),
						partialMatchNotice(effects.partial, effects.deleted.length === 0),
						effects.deleted.length + effects.deferred.length + effects.refused.length === 0
							? !effects.partial && el("p", null, t.nothingFits)
							: effectsOf(effects, restorable),
						el("details", null, el("summary", null, t.asCommand), command(script)),
					);
				}).catch(error => fill(seen, el("p", {class: "wrong"}, conditionError(error)))),
		},
		t.preview,
	);
	fields.addEventListener("input", (/** @type {any} */ {target}) => {
		// A pattern in the form always applies.
		if (target.name === "tags") fields.querySelector("[name=which][value=tags]").checked = true;
		if (target.name === "which" && target.value === "untagged") fields.querySelector("#tags").value = "";
		previewed = null;
		stopped = true; // a preview that is still running is of other conditions
		fill(seen);
	});
	showDialog(
		t.cleanUp,
		[fields, look, seen],
		t.deleteThese,
		async () => {
			if (previewed === null) throw new ApiError(t.lookFirst, 0);
			return bulkDeleteVersions(path, previewed.rules, previewed.versions);
		},
		{danger: true},
	).then(effects => {
		showToast(t.deleted(effects.deleted.length));
	});
}
