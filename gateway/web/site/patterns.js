// Shows what the patterns of a setting match. It is loaded on demand.
import {api, el, notice} from "./core.js";
import {texts} from "../text/patterns";

/** @param {Api.Pattern} one */
export const matchesNothing = one => one.matches === 0 && one.complete;

/** @param {Api.Pattern} one */
export const matchText = ({pattern, unit, matches, complete, prefix}) =>
	prefix ? texts.mistaken(pattern, prefix) : texts.matches(pattern, matches, unit, complete);

/** @param {Api.Pattern[]} patterns */
export function matchNotice(patterns) {
	const lines = patterns.map(one => el("p", null, matchText(one)));
	return patterns.length > 0 && notice(patterns.some(matchesNothing) ? "warning" : "", lines);
}

/**
 * Resolves to an empty list if the viewer may not count the matches.
 * @param {string} path of the account or package @param {Api.Pattern["setting"]} setting @param {string} [name]
 * @param {string} [pattern]
 * @returns {Promise<Api.Pattern[]>}
 */
export async function storedPatterns(path, setting, name, pattern) {
	const query = new URLSearchParams({setting, ...(name && {name}), ...(pattern && {pattern})});
	return (await api(`${path}/patterns?${query}`).catch(() => null))?.data ?? [];
}

/** @param {Parameters<typeof storedPatterns>} where */
export const storedMatches = async (...where) => matchNotice(await storedPatterns(...where));
