// The preview of what retention rules would delete.
import {api, count, el, notice, parseDuration, size, spellDuration, table} from "./core.js";
import {addPartialMatches, partialMatchNotice, pauseNotice} from "./cleanup_notices";
import {tagChips} from "./listing";
import {texts} from "../text/retention_preview";

/** @typedef {import("./retention_rule.js").Rules} Rules */

const OF_PACKAGE = location.pathname.includes("/packages/container/");
const SHOWN = 100; // images of a preview

/**
 * Evaluates the rules at a time in the future, or now if `seconds` is 0. Stops reading pages after one minute.
 * @param {string} path @param {Partial<Rules>} draft @param {number} seconds
 */
async function previewRules(path, draft, seconds) {
	const end = Date.now() + 60000;
	// The extra minutes allow for a browser whose clock is behind the server's.
	const at = seconds > 0 && {at: new Date(Date.now() + (seconds + 300) * 1000).toISOString().replace(/\.\d+/, "")};
	const found = {gone: 0, bytes: 0, age: 0, cursor: null, pause: null, going: /** @type {any[]} */ ([]), staying: /** @type {any[]} */ ([])};
	/** @type {Api.PartialMatches | undefined} */
	let partial;
	/** @type {Api.Pattern[] | undefined} */
	let patterns;
	/** @type {Record<string, number>} */
	const kept = {};
	do {
		const body = {...draft, ...at, kept: OF_PACKAGE, cursor: found.cursor};
		const {data} = await api(`${path}/retention/preview`, {method: "POST", body});
		for (const one of data.packages) {
			found.gone += one.deleted;
			found.bytes += one.freed_size;
			partial = addPartialMatches(partial, one.partial_matches);
			for (const [reason, images] of Object.entries(one.kept_matches ?? {})) kept[reason] = (kept[reason] ?? 0) + images;
		}
		for (const one of data.images) {
			const rows = one.deleted ? found.going : found.staying;
			if (rows.length < SHOWN) rows.push(one);
		}
		found.age = Math.max(found.age, data.minimum_age_seconds ?? 0);
		patterns ??= data.patterns;
		found.cursor = data.cursor;
		found.pause = data.cleanup_pause;
	} while (found.cursor !== null && Date.now() < end);
	return {...found, partial, kept, patterns: patterns ?? []};
}

/** Why the rules keep images whose tags all match. @param {Record<string, number>} kept images by reason */
function keptMatches(kept) {
	const reasons = Object.entries(kept).sort(([, a], [, b]) => b - a);
	return reasons.length > 0 && el("p", null, texts.keptMatches(reasons.map(([reason, images]) => texts.keptBecause[reason].replace("#", count(images)))));
}

/** @param {any[]} images */
function imageTable(images) {
	return table(
		[[texts.image], [texts.why]],
		images.map(one =>
			el(
				"tr",
				null,
				el(
					"td",
					{class: "wide"},
					!OF_PACKAGE && el("span", {class: "quiet"}, el("bdi", null, one.package), " "),
					one.tags.length > 0 ? tagChips(one.tags, null) : el("code", null, one.name.slice(0, 19)),
				),
				el("td", null, one.deleted ? texts.letGo(one.rule) : texts.reasons[one.reason](one.rule, one.tag)),
			),
		),
	);
}

/**
 * Previews the rules twice: now, and at a later time. By default, that is when all existing images have passed the
 * minimum age, because the first preview alone makes a rule look harmless on images that were just pushed.
 * @param {string} path the account or package @param {Rules} draft @param {number} days
 * @param {(age: number) => import("./core.js").Child} warnings about the rules, given the minimum age in seconds
 */
export async function previewEffects(path, draft, days, warnings) {
	const now = await previewRules(path, draft, 0),
		age = Math.max(parseDuration(draft.minimum_age), now.age),
		seconds = days > 0 ? days * 86400 : age;
	const later = seconds > 0 ? await previewRules(path, draft, seconds) : now;
	const line = (/** @type {string} */ when, /** @type {typeof now} */ {gone, bytes}) =>
		el("p", null, when, " ", el("strong", null, texts.goes(gone, size(bytes))));
	const deletes = now.gone + later.gone > 0;
	const {matchNotice} = await import("./patterns.js");
	const content = [
		pauseNotice(now.pause),
		notice(
			deletes ? "warning" : "",
			line(texts.nextRun, now),
			seconds > 0 && line(days > 0 ? texts.inDays(days) : texts.afterAge(spellDuration(age)), later),
			keptMatches(later.kept),
			(now.cursor ?? later.cursor) !== null && el("p", null, texts.andMore),
		),
		matchNotice(now.patterns),
		warnings(age),
		partialMatchNotice(later.partial, !deletes),
		later.gone > 0 && imageTable(later.going),
		later.gone > SHOWN && el("p", {class: "quiet"}, texts.notShown(count(later.gone - SHOWN))),
		later.staying.length > 0 && el("details", null, el("summary", null, texts.keptImages), imageTable(later.staying)),
	];
	return {deletes, content};
}

/** Previews what the stored rules delete now. @param {string} path the account */
export async function previewNow(path) {
	const {gone, bytes, going, cursor, pause} = await previewRules(path, {}, 0);
	const content = [
		pauseNotice(pause),
		notice(gone > 0 ? "warning" : "", el("p", null, texts.goes(gone, size(bytes))),
			cursor !== null && el("p", null, texts.andMore)),
		gone > 0 && imageTable(going),
		gone > SHOWN && el("p", {class: "quiet"}, texts.notShown(count(gone - SHOWN))),
	];
	return {deletes: gone > 0, content};
}
