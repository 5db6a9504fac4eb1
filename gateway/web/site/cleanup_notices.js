// Explains why retention rules and bulk deletion keep images: only some of their tags match, or cleanup is paused.
import {ago, el, notice} from "./core.js";
import {texts} from "../text/cleanup_notices";

/** Combines the counts of two pages. @param {Api.PartialMatches} [sum] @param {Api.PartialMatches} [more] */
export function addPartialMatches(sum, more) {
	return sum && more ? {...sum, images: sum.images + more.images} : (sum ?? more);
}

/** @param {Api.PartialMatches | undefined} found @param {boolean} warn whether nothing is deleted */
export function partialMatchNotice(found, warn) {
	return found && notice(warn ? "warning" : "", el("p", null, el("strong", null, texts.kept(found.images, found.other_tag))), el("p", null, texts.advice));
}

/** @param {Api.CleanupPause | undefined} pause */
export function pauseNotice(pause) {
	return pause && notice("warning", texts.cleanupPaused(pause.until));
}

/** Says when rules can delete restored images again. @param {string | null | undefined} until */
export function exemptionNotice(until) {
	return until ? notice("warning", el("p", null, texts.deletesAgain(ago(until)))) : null;
}
