// The English texts of site/trust_marks.js.
import {words} from "./grammar";

export const texts = {
	trust: "Security",
	severities: words({critical: "Critical", high: "High", medium: "Medium", low: "Low", unknown: "Unknown"}),
	severityLetters: words({critical: "C", high: "H", medium: "M", low: "L", unknown: "?"}),
	counted: (/** @type {string} */ n, /** @type {string} */ severity) => `${n} ${severity.toLowerCase()}`,
	comma: ", ",
	noneFound: "No findings",
	noComponents: "No components recognized",
	notScanned: "Not scanned",
	failed: "Scan failed",
	stale: "Outdated data",
	signed: "Signed",
	signedBy: (/** @type {string} */ names) => `Signature verified: ${names}`,
	passed: "Passed",
	unverified: "Unverified signature",
};
