// The Trust column in lists of tags and versions, and the badges that it shares with the trust report.
import {badge, el} from "./core.js";

/** @typedef {import("./core.js").Tone} Tone */

export const trustHeading = texts.trust;

/** The names of the severities, the worst first. */
export const severityNames = texts.severities;

/** @type {Record<string, Tone>} */
const TONES = {critical: "danger", high: "warning", refused: "danger", grace: "warning", audit: "warning", spared: "warning", passed: "good"};

/** @param {string} key a severity or the state of a policy */
export const toneOf = key => TONES[key] ?? "";

/** @param {string} severity */
export function severityBadge(severity) {
	return badge(severityNames[severity] ?? severity, toneOf(severity));
}

/** @param {string} state */
export function policyBadge(state) {
	return badge(texts.policyStates[state] ?? state, toneOf(state));
}

/** The two worst severities. The tooltip has all of them. @param {Api.TrustSummary} trust */
function scanBadge({scan, stale, partial, empty, vulnerabilities}) {
	if (scan === "unsupported") return null;
	if (scan === "failed") return badge(texts.failed, "warning", "warning");
	if (scan !== "done" || !vulnerabilities) return badge(texts.notScanned, "", "clock");
	const counts = /** @type {Record<string, number>} */ (vulnerabilities);
	const found = Object.keys(severityNames).filter(severity => counts[severity] > 0);
	const parts = found.map(severity => texts.counted(counts[severity], severityNames[severity]));
	if (found.length === 0) return stale || partial ? null : badge(empty ? texts.noComponents : texts.noneFound);
	return badge(parts.slice(0, 2).join(texts.comma), toneOf(found[0]), undefined, parts.join(texts.comma));
}

/** @param {{trust?: Api.TrustSummary, signed?: boolean}} version */
export function trustCell({trust, signed}) {
	const marks = trust && [
		scanBadge(trust),
		trust.partial && trust.scan === "done" && badge(texts.partial, "warning", "warning"),
		trust.stale && badge(texts.stale, "warning", "clock"),
		trust.signed_by.length > 0
			? badge(texts.signed, "good", "shield", texts.signedBy(trust.signed_by.join(texts.comma)))
			: signed && badge(texts.unverified),
		!["none", "passed"].includes(trust.policy) && policyBadge(trust.policy),
	];
	return el("td", null, marks?.some(Boolean) && el("span", {class: "tags"}, marks));
}
