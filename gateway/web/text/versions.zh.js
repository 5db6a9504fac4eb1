// The Chinese texts of site/versions.js.
const texts = {
	compare: "比较",
	views: "版本筛选",
	attachedTo: (/** @type {string} */ name) => `附加到 ${name}`,
};
