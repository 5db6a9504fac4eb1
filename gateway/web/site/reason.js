// Translates the API's explanation of a role, which gateway/api/packages/explain_text.c composes from English phrases.
// A phrase without a translation stays in English.

/** @param {string} text such as "admin: owner of acme" */
export function reasonText(text) {
	return phrases.reduce((result, [phrase, translation]) => result.replace(phrase, translation), text);
}
