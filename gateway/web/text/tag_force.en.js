// The English texts of site/tag_force.js.
export const texts = {
	title: "Move the tag to a refused version?",
	force: "Move tag anyway",
};
