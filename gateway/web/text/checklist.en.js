// The English texts of site/checklist.js. A step has a title, an explanation and the text of its link.
export const texts = {
	title: "Set up your registry",
	organization: ["Create an organization", "An organization shares packages among its members and teams.", "New organization"],
	ci: ["Connect CI", "Let GitHub Actions or GitLab CI push without a stored secret.", "Set up CI"],
	done: "Done",
	dismiss: "Dismiss",
	push: ["Push an image", "The first push creates a package, which is private.", "Show commands"],
	colleague: ["Invite a colleague", "You send a link, at which your colleague chooses a password.", "Invite"],
	share: ["Share the package", "After joining, your colleague needs the Read role to pull it.", "Manage access"],
};
