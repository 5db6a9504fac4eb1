// The English texts of site/problem_text.js. The API's texts need no translation.

/** @type {Record<string, string[]>} */
export const problemTexts = {};

/** @type {Record<string, string>} */
export const detailTexts = {};

export const onHost = "$1 on $2";
