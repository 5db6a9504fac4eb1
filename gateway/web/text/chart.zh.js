// The Chinese texts of site/chart.js.
export const texts = {
	day: "日期（UTC）",
	peak: (/** @type {string} */ value) => `峰值 ${value}`,
	showTable: "以表格显示",
};
