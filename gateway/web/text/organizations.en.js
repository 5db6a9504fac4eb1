// The English texts of site/organizations.js.
export const texts = {
	add: "New organization",
	create: "Create organization",
	find: "Search organizations",
	login: "Organization name",
	loginWhy: (/** @type {string} */ host) => `The name is part of image references, as in ${host}/NAME/app.`,
	displayName: "Display name (optional)",
	owner: "Owner",
	ownerWhy: "The username of the first owner, who can then add members and other owners.",
	members: "Members",
	usage: "Storage usage",
	none: "No organizations",
	noMatch: "No matching organizations",
	noneWhy: "An organization lets several users and teams share packages.",
};
