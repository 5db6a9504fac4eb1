// The English texts of site/errors.js. The API's messages need no translation.

/** @type {Record<string, string>} */
export const values = {};

/** @type {Record<string, string>} */
export const messages = {};
