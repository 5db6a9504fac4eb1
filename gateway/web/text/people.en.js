// The English texts of site/people.js.
export const texts = {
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
	inviteInstead: "Invite a person without an account",
	inviteHint: "An invitation link lets a new person create an account and join.",
	invite: "Invite",
	inviteTitle: (/** @type {string} */ org) => `Invite a person to ${org}`,
	email: "Email address",
	emailWhy: "Optional. It only labels the invitation; no email is sent.",
	teams: "Teams",
	teamsWhy: "Optional. Separate several teams with commas.",
	noSuchTeam: "One of these teams does not exist.",
	createLink: "Create link",
	linkWhy: "Send this link to the person. Anyone who has it can use it once, within 7 days. It is not shown again.",
	invitations: "Pending invitations",
	noInvitations: "No pending invitations",
	inviter: "Invited by",
	expires: "Expires",
	disabled: "Inviter is no longer an owner",
	revoke: "Revoke",
	revokeTitle: "Revoke this invitation?",
	revokeWhy: "Its link stops working immediately.",
	outsiders: "Outside collaborators",
	outside: "Outside collaborator",
	noOutsiders: "No outside collaborators",
	off: "Invitations are turned off",
	turnOn: "Turn on invitations",
	askAdmin:
		"Ask a site admin to turn them on under Administration > Sign-in rules, " +
		"or to create an account that you can add as a member.",
	turnOnWhy:
		"With invitations, the owners of every organization can let new people create an account. " +
		"You can turn them off again under Administration > Sign-in rules.",
	access:
		"A member needs a role to pull a private package, unless it inherits access from a repository. " +
		"Grant the role in the package's settings, or give a team a role on all packages:",
	packageRoles: "Package roles",
};
