// The English texts of site/sanitize.js.

const sanitize = {
	task: "Task",
	image: "Image",
};
