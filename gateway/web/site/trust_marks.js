// The Trust column in lists of tags and versions, and the badges that it shares with the trust report.
import {badge, count, el} from "./core.js";
import {texts} from "../text/trust_marks";

/** @typedef {import("./core.js").Tone} Tone */

export const trustHeading = texts.trust;

/** The names of the severities, the worst first. */
export const severityNames = texts.severities;

/** @type {Record<string, Tone>} */
const TONES = {refused: "danger", grace: "warning", audit: "warning", spared: "warning"};

/** @param {string} key the state of a policy */
export const toneOf = key => TONES[key] ?? "";

/** @param {string} severity */
export function severityBadge(severity) {
	return el("span", {class: `severity ${severity}`}, severityNames[severity] ?? severity);
}

/** Whether the API's `truncated_at` concerns a severity. @param {string} severity @param {string | null} [truncated] */
export function isTruncated(severity, truncated) {
	const order = Object.keys(severityNames);
	return !!truncated && order.indexOf(severity) >= order.indexOf(truncated);
}

/**
 * A number, with + if it is a lower bound.
 * @param {number} n @param {string} severity @param {string | null} [truncated]
 */
export const bounded = (n, severity, truncated) => count(n) + (isTruncated(severity, truncated) ? "+" : "");

/** For example "1 critical, 2 low". @param {Record<string, number>} counts @param {string | null} [truncated] */
export function severityText(counts, truncated) {
	return Object.entries(severityNames)
		.filter(([severity]) => counts[severity] > 0 || isTruncated(severity, truncated))
		.map(([severity, name]) => texts.counted(bounded(counts[severity], severity, truncated), name))
		.join(texts.comma);
}

/**
 * The number of distinct vulnerabilities of each severity, as one bar with the worst first.
 * @param {Record<string, number>} counts @param {string | null} [href] @param {string | null} [truncated]
 */
export function severityBar(counts, href, truncated) {
	const levels = Object.keys(severityNames).filter(severity => severity !== "unknown" || counts.unknown > 0);
	const label = severityText(counts, truncated) || texts.noneFound;
	return el(
		href ? "a" : "span",
		{class: "severities", href, title: label},
		el("span", {class: "away"}, label),
		levels.map(severity =>
			el("span", {
				class: `severity ${counts[severity] > 0 ? severity : "zero"}`,
				"aria-hidden": "true",
				"data-count": bounded(counts[severity], severity, truncated),
				"data-letter": texts.severityLetters[severity],
			}),
		),
	);
}

export const passedBadge = () => badge(texts.passed, "good");

/** The findings, or why there are none. @param {Api.TrustSummary} trust @param {string | null} [href] the report */
function scanMark({scan, stale, partial, empty, policy, distinct_vulnerabilities: vulnerabilities}, href) {
	if (scan === "unsupported") return policy !== "none" && badge(texts.notScanned);
	if (scan === "failed") return badge(texts.failed, "warning", "warning");
	if (scan !== "done" || !vulnerabilities) return badge(texts.notScanned, "", "clock");
	const counts = /** @type {Record<string, number>} */ (vulnerabilities);
	if (Object.keys(severityNames).some(severity => counts[severity] > 0)) return severityBar(counts, href);
	return stale || partial ? null : badge(empty ? texts.noComponents : texts.noneFound);
}

/**
 * @param {{trust?: Api.TrustSummary, signed?: boolean, kind?: string | null}} version
 * @param {string} [href] its report
 */
export function trustMarks({trust, signed, kind}, href) {
	return trust && [
		!(trust.scan === "unsupported" && (kind === "signature" || kind === "attestation")) && scanMark(trust, href),
		trust.stale && badge(texts.stale, "warning", "clock"),
		trust.signed_by.length > 0
			? badge(texts.signed, "good", "shield", texts.signedBy(trust.signed_by.join(texts.comma)))
			: signed && badge(texts.unverified),
	];
}

/** The same marks as a cell. @param {Parameters<typeof trustMarks>[0]} version @param {string} [href] */
export function trustCell(version, href) {
	const marks = trustMarks(version, href);
	return el("td", null, marks?.some(Boolean) && el("span", {class: "tags"}, marks));
}
