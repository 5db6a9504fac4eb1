// The English texts of site/reason.js. The API's phrases need no translation.

/** @type {[RegExp, string][]} */
export const phrases = [];

/** @type {[RegExp, string][]} */
export const violations = [];
