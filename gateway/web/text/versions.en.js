// The English texts of site/versions.js.
const texts = {
	compare: "Compare",
	compareSelected: "Compare selected",
	selected: (/** @type {string} */ number) => `${number} selected`,
	views: "Version filters",
	attachedTo: (/** @type {string} */ name) => `attached to ${name}`,
};
