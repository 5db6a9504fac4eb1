// Translates texts that the server composes from English phrases: the explanation of a role
// (gateway/api/packages/explain_text.c) and the violations of a policy (verdicts.sql and scan_coverage.sql).
// A phrase without a translation stays in English.
import {phrases, violations} from "../text/reason";

/** @param {string} text such as "admin: owner of acme" */
export function reasonText(text) {
	return phrases.reduce((result, [phrase, translation]) => result.replace(phrase, translation), text);
}

/** @param {string} text such as "not signed by release" */
export function violationText(text) {
	return violations.reduce((result, [phrase, translation]) => result.replace(phrase, translation), text);
}
