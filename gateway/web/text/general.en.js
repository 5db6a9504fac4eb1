// The English texts of site/general.js.
const texts = {
	profile: "Profile",
	displayName: "Display name",
	description: "Description",
	renameWhy: "A site admin can change the name in image references under Administration → Organizations.",
	delete: "Delete this organization",
	deleteWhy: "Permanently deletes the organization and all of its packages.",
	deleteIt: "Delete organization…",
};
