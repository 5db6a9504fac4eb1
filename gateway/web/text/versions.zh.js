// The Chinese texts of site/versions.js.
const texts = {
	compare: "比较",
	compareSelected: "比较所选版本",
	selected: (/** @type {string} */ number) => `已选择 ${number} 个`,
	views: "版本筛选",
	attachedTo: (/** @type {string} */ name) => `附加到 ${name}`,
};
