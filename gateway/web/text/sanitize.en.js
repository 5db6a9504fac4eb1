// The English texts of site/sanitize.js.

export const sanitize = {
	task: "Task",
	image: "Image",
};
