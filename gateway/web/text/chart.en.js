// The English texts of site/chart.js.
export const texts = {
	day: "Day (UTC)",
	peak: (/** @type {string} */ value) => `Peak ${value}`,
	showTable: "Show as table",
};
