// The Chinese texts of site/problem_text.js. They are in JSON because chat messages use them too.
import shared from "./problem_text.zh.json";

/**
 * The summary and the remedy of each code in proto/problems/problem_table.h, and of each problem of an account.
 * @type {Record<string, string[]>}
 */
export const problemTexts = shared.problems;

/** The text of each code in metadb/problems/detail_table.h. @type {Record<string, string>} */
export const detailTexts = shared.details;

export const onHost = "$2 上的 $1";
