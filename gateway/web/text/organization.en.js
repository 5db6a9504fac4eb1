// The English texts of site/organization.js.
const texts = {
	places: {
		packages: "Packages",
		repositories: "Repositories",
		general: "General",
		people: "People",
		teams: "Teams",
		rules: "Package settings",
		robots: "Robots",
		storage: "Storage",
		hooks: "Webhooks",
		remotes: "Remotes",
		delegations: "Delegations",
		deleted: "Deleted packages",
		sso: "Single sign-on",
		audit: "Audit log",
	},
	placesOf: "Organization navigation",
	delete: "Delete organization",
	deleteTitle: (/** @type {string} */ login) => `Delete the organization ${login}?`,
	deleteWhy: "Its packages, repositories, teams and robots are deleted immediately and cannot be restored. The members keep their accounts.",
};
