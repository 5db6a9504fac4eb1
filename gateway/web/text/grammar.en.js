// Helpers for the English texts.

/** @param {number} n */
export const count = n => n.toLocaleString("en");

/** @param {number} n @param {string} one @param {string} more */
export const plural = (n, one, more) => `${count(n)} ${n === 1 ? one : more}`;

/** @param {Record<string, string>} texts by a word of the API */
export const words = texts => texts;
