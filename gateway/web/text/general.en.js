// The English texts of site/general.js.
export const texts = {
	profile: "Profile",
	displayName: "Display name",
	description: "Description",
	renameWhy: "To change the organization name that appears in image references, a site admin must use Administration → Organizations.",
	delete: "Delete this organization",
	deleteWhy: "Deletes the organization and all of its packages. Only a site administrator can restore the packages.",
	deleteIt: "Delete organization…",
};
