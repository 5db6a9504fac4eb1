// The English texts of site/csv.js.
import {count} from "./grammar";

export const texts = {
	export: "Export CSV",
	exportJson: "Export JSON",
	rows: (/** @type {number} */ n) => `${count(n)} rows`,
	failed: (/** @type {string} */ reason) => `The export failed, and no file was saved. ${reason}`,
	incomplete: (/** @type {number} */ n) => `The file has only the first ${count(n)} rows. Use filters to export the others.`,
};
