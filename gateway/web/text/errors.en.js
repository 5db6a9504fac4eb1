// The English texts of site/errors.js. The API's messages need no translation.

/** @type {Record<string, string>} */
const values = {};

/** @type {Record<string, string>} */
const messages = {};
