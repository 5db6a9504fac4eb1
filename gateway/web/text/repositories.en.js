// The English texts of site/repositories.js.
import {words} from "./core.js";

const texts = {
	add: "Register repository",
	find: "Search repositories",
	none: "No repositories",
	noMatch: "No matching repositories",
	noneWhy: "Register a source repository to link packages to it, inherit its access, and let its CI jobs push.",
	edit: "Edit or rename…",
	packages: "Linked packages",
	noPackages: "No packages are linked. You can link a package in its settings.",
	inherits: "Inherits access",
	user: {title: "Users", add: "Add user", field: "Username", none: "No users have been added.", why: "Each user is shown with their highest role, which may come from a team or from their role in the organization."},
	team: {title: "Teams", add: "Add team", field: "Team", none: "No teams have been added.", why: "The role applies to all members of the team and of its child teams."},
	role: "Role",
	roles: words({pull: "Read", triage: "Triage", push: "Write", maintain: "Maintain", admin: "Admin"}),
	rolesWhy: "On packages that inherit access, Read and Triage can pull, Write and Maintain can also push, and Admin has full control.",
	roleOf: (/** @type {string} */ name) => `Role of ${name}`,
	remove: (/** @type {string} */ name) => `Remove ${name}`,
	removeTitle: (/** @type {string} */ name) => `Remove ${name} from this repository?`,
	removeWhy: "They also lose this role on all packages that inherit access from this repository.",
	delete: "Delete repository",
	deleteTitle: (/** @type {string} */ name) => `Delete the repository ${name}?`,
	deleteWhy: "Linked packages are kept, but are unlinked and no longer inherit access. The repository's workflow tokens are revoked. This cannot be undone.",
};
