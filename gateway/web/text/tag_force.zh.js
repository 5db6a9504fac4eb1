// The Chinese texts of site/tag_force.js.
export const texts = {
	title: "将标签移到被拒绝的版本？",
	force: "仍然移动标签",
};
