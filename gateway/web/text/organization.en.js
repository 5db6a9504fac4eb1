// The English texts of site/organization.js.
const texts = {
	places: {
		packages: "Packages",
		people: "People",
		teams: "Teams",
		rules: "Package settings",
		robots: "Robots",
		storage: "Storage",
		hooks: "Webhooks",
		delegations: "Delegations",
		deleted: "Deleted packages",
		sso: "Single sign-on",
		audit: "Audit log",
	},
	placesOf: "Organization navigation",
};
