// The English texts of site/effective_access.js.
export const texts = {
	about: "Everyone who can access each package, and why. A token's scopes and limits can allow less than its role.",
	filters: {package: "Package", user: "User", robot: "Robot", team: "Team", repository: "Repository"},
	filter: "Filter",
	who: "Who",
	why: "Role and reason",
	hidden: "Hidden from you",
	lastSignIn: "Last sign-in",
	lastTokenUse: "Last token use",
	types: {
		user: "User", robot: "Robot", team: "Team", workflow: "Workflows", codespace: "Codespaces",
		site_admin: "Site administrator", auditor: "Auditor", anyone: "Anyone", all_accounts: "All accounts",
		owners: "Owners", members: "All members", push_rule: "Push rule",
	},
	issuer: (/** @type {string} */ url) => `Workloads can log in through the rules of ${url}`,
	everyPerson: "List each person instead of groups",
	more: "Show more",
	none: "No access to any package.",
};
