// The English texts of site/package_defaults.js.
export const texts = {
	makers: "Package creation",
	makersWhy: "Choose who can create a package by pushing to a new name.",
	makersChoices: {true: "All members", false: "Owners only"},
	visibilities: "Allowed visibilities",
	visibilitiesWhy: "Existing packages keep their current visibility.",
	first: "Default package visibility",
	firstWhy: "Applies to new packages. A package's admins can change its visibility later.",
	inherits: "Default package access",
	inheritsWhy: "Applies to packages that are linked to a repository when they are created. A package's admins can change this later.",
	inheritsChoices: {true: "Inherit access from the repository", false: "Manage access separately"},
	lifetime: "Maximum token lifetime",
	lifetimeWhy: "Older personal tokens, including existing ones, can read only the public content of this organization.",
	base: "Base permissions",
	baseWhy: "The role that every member has on all of the organization's repositories, and on packages that inherit access from them.",
	baseChoices: {none: "No permission", read: "Read", write: "Write", admin: "Admin"},
};
