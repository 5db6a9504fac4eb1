// The English texts of site/admin.js.

const a = {
	title: "Administration",
	health: "Health",
	users: "Users",
	issuers: "Identity providers",
	signIn: "Sign-in rules",
	allPackages: "All packages",
	groups: "Admin groups",
	scanners: "Scanners",
	directories: "LDAP directories",
	sites: "Second sites",
	auditLog: "Audit log",
	confirm: "Confirm access",
	confirmWhy: "After you confirm, you can administer the registry for 15 minutes.",
	confirmIt: "Confirm",
	noAuthTime: (/** @type {string} */ login) =>
		`Your provider did not report when you authenticated. Sign in with the provider again. If this message reappears, the provider does not support auth_time, so use your password instead. If you have no password, the operator can run “packhouse user password ${login}”.`,
	change: "Manage",
	manage: (/** @type {string} */ name) => `Manage ${name}`,
	save: "Save",
	state: "Status",

	findPackage: "Search by name or description",
	noRole: "This page lists all packages, but links only to those that you can open. Being a site admin does not give you a role on any package.",
	organizations: "Organizations",
	quota: "Quota",
	rename: "Rename…",
	renameTitle: (/** @type {string} */ login) => `Rename ${login}`,
	renameWhy: "Image references will use the new name. The old name redirects to this account, and no other account can take it.",
	newName: "New name",
	delete: "Delete…",
};
