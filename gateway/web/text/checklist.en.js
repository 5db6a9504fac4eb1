// The English texts of site/checklist.js. A step has a title, an explanation and the text of its link.
const texts = {
	title: "Set up your registry",
	user: ["Create a user", "Each user gets a link to choose a password, and a namespace for packages.", "New user"],
	organization: ["Create an organization", "An organization shares packages among its members and teams.", "New organization"],
	ci: ["Connect CI", "Let GitHub Actions or GitLab CI push without a stored secret.", "Set up CI"],
	done: "Done",
	dismiss: "Dismiss",
};
