// The English texts of site/settings.js.
import {plural, words} from "./grammar";

export const s = {
	change: "Change…",
	add: "Add",
	role: "Role",
	roleOf: (/** @type {string} */ name) => `Role of ${name}`,
	roles: words({read: "Read", write: "Write", admin: "Admin"}),
	rolesWhy: "Read: pull · Write: pull and push · Admin: pull, push, delete and change settings",

	source: "Source repository",
	noSource: "No repository is linked.",
	copiedLink: "The label of a copied image created this link, which gave the repository access to the package.",
	keepLink: "Keep link",
	connect: "Link repository…",
	disconnect: "Unlink repository",
	repository: "Repository",

	access: "Manage access",
	asIn: (/** @type {string} */ repository) => `Inherit access from ${repository}`,
	asInWhy: "Users and teams have the same role on this package as on the repository. By default, all members of an organization can read its repositories.",
	ownList: "Manage access separately",
	inheritWhy: "The package's own access list will be deleted.",
	onlyOwners: (/** @type {string} */ owner) => `No users or teams have been added. Only owners of ${owner} have access.`,
	onlyOwner: (/** @type {string} */ owner) => `No users have been added. Only ${owner} has access.`,
	who: "User or team",
	noSuchGrantee: (/** @type {string} */ name) => `There is no user or team named “${name}”.`,
	foreignTeam: (/** @type {string} */ org) => `Only teams of ${org} can be added.`,
	ambiguousGrantee: (/** @type {string} */ team, /** @type {string} */ login) => `A team and a user have this name. Enter ${team} for the team, or @${login} for the user.`,
	person: "Username",
	team: (/** @type {string} */ name) => `Team ${name}`,
	patternRoles: (/** @type {string} */ owner) => `These roles also apply. Owners change them under Package roles in the settings of ${owner}.`,
	noEffect: "Not a member of the organization. This role applies only while the package is public.",
	removeFrom: (/** @type {string} */ name) => `Remove ${name}`,

	why: "Check access",
	everyone: "List everyone with access",
	whyWhat: "See what a user can do with this package, and why.",
	auditing: "As an auditor, you can read these settings, but not change them.",
	explain: "Check",

	actions: "Manage Actions access",
	actionsWhy: "Workflows in these repositories can access this package with their job's token.",
	codespaces: "Manage Codespaces access",
	codespacesWhy: "Codespaces of these repositories can pull this package.",

	name: "Rename this package",
	nameRule: "Use lowercase letters and digits, separated by periods, underscores, hyphens or slashes.",
	rename: "Rename…",
	renameIt: "Rename",
	renameWhy: "The old name becomes an alias, which does not accept pushes.",
	newName: "New name",
	fullName: "The package will be named ",
	former: "Aliases (previous names of this package)",
	end: (/** @type {string} */ name) => `Remove alias ${name}`,
	endWhy: "The name becomes available for another package.",
	endIt: "Remove alias",

	publicWhy: (/** @type {string} */ owner) =>
		`Anyone who can reach this registry can pull. Only an owner of ${owner} can undo this change.`,

	owner: "Transfer this package",
	transferWhat: "Move the package to another user or organization.",
	transfer: "Transfer…",
	transferIt: "Transfer",
	newOwner: "New owner",
	chooseOwner: "Choose an owner",
	noOtherOwner: "You do not belong to an organization that this package could be transferred to.",

	deletePackage: "Delete package…",
	deleteIt: "Delete this package",
	contents: (/** @type {number} */ versions, /** @type {number} */ pulls) =>
		`${plural(versions, "version", "versions")}, pulled ${plural(pulls, "time", "times")}.`,
	lastPulled: "Last pulled ",
	deleteWhy: "You can restore the package until it is purged (after 30 days by default).",
};
