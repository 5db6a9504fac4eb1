// The English texts of site/people.js.
const texts = {
	add: "Add member",
	addTitle: (/** @type {string} */ org) => `Add a member to ${org}`,
	login: "Username",
	addWhy: "The user becomes a member immediately, without an invitation.",
	role: "Role",
	roles: {member: "Member", admin: "Owner"},
	rolesWhy: {
		member: "Member: has the organization's base permissions and those of their teams",
		admin: "Owner: has full administrative access and can delete the organization",
	},
	roleOf: (/** @type {string} */ login) => `Role of ${login}`,
	person: "Username",
	find: "Search by username or name",
	anyRole: "All roles",
	remove: "Remove",
	removeTitle: (/** @type {string} */ login, /** @type {string} */ org) => `Remove ${login} from ${org}?`,
	removeWhy: "They immediately lose their team memberships and their roles on the organization's repositories and packages.",
	leave: "Leave",
	leaveTitle: (/** @type {string} */ org) => `Leave ${org}?`,
	leaveWhy:
		"You immediately lose your team memberships and your roles on the organization's repositories and packages. An owner can add you again.",
	nobody: (/** @type {string} */ part) => `No members match “${part}”`,
	outsiders: "Outside collaborators",
	outside: "Outside collaborator",
	noOutsiders: "No outside collaborators",
};
