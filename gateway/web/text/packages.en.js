// The English texts of site/packages.js.
export const texts = {
	hidden: (/** @type {string} */ org) =>
		`${org} requires single sign-on. Its private and internal packages are hidden until you sign in.`,
	dashboard: "Dashboard",
	auditor: "You are an auditor",
	auditorWhy: "You can read the settings, reports and logs of every account.",
	auditorPages: {packages: "All packages", security: "Security", access: "Effective access", "audit-log": "Audit log"},
	sort: "Order",
	created: "Created",
	sortBy: (/** @type {string} */ column) => `Sort: ${column}`,
	findPackage: "Filter packages",
	overQuota: "The storage quota is used up, so pushes are rejected. Delete versions, or ask a site admin to raise the quota.",
	manageStorage: "Manage storage",
	repository: "Repository",
	repositoryLike: "A repository name, such as acme/web",
	creator: "Creator",
	pushExample: "Then create an example and push it:",
	showPushed: "Reload to see the package",
	showOwners: "Show the owners",
	needsRole: (/** @type {string} */ org) =>
		`${org} may have private packages that you cannot see. Ask an owner to give you or your team a role on them.`,
};
