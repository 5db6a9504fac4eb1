// Helpers for the Chinese texts.

/** @param {number} n */
export const count = n => n.toLocaleString("zh");

/** @param {Record<string, string>} texts by a word of the API */
export const words = texts => texts;
