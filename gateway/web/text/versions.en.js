// The English texts of site/versions.js.
const texts = {
	compare: "Compare",
	views: "Version filters",
	attachedTo: (/** @type {string} */ name) => `attached to ${name}`,
};
