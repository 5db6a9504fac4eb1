// The Chinese texts of site/csv.js.
import {count} from "./grammar";

export const texts = {
	export: "导出 CSV",
	exportJson: "导出 JSON",
	rows: (/** @type {number} */ n) => `${count(n)} 行`,
	failed: (/** @type {string} */ reason) => `导出失败，未保存文件。${reason}`,
	incomplete: (/** @type {number} */ n) => `文件只包含前 ${count(n)} 行。请使用筛选条件导出其余内容。`,
};
