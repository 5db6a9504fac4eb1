// The English texts of site/account.js.

export const s = {
	profileWhy: "Your name is shown next to your username. Other users can search for either.",
	emailTaken: "Another account uses this email address.",
	email: "Email address",

	changePassword: "Change password",
	passwordsOff: "Password sign-in is turned off. Only emergency accounts can use and change a password.",
	passwordWhy: "Use at least 10 characters. Changing your password signs out all your other sessions.",
	wrongPassword: "The password is incorrect, or your account has no password.",
	oldPassword: "Current password",
	passwordChanged: "Your password was changed and all other sessions were signed out",

	groups: "Groups",
	linkGitHub: "Link a GitHub account",
	linkGitHubWhy: "If you do not sign in with GitHub yet, link your GitHub account to sign in with it and to get its roles.",
	showGroups: "Show the groups that your identity provider last reported",
	noIdentity: "Your account is not linked to an identity provider.",
	sessions: "Sessions",
	sessionsWhy: "These browsers are signed in to your account. Revoke any session that you do not recognize, then change your password.",
	browser: "Browser",
	unknownBrowser: "Unknown browser",
	/** @type {(name: string, system: string) => string} */
	onSystem: (name, system) => `${name} on ${system}`,
	address: "IP address",
	signedIn: "Signed in",
	lastUse: "Last used",
	thisOne: "Current session",
	end: "Revoke",
	endOthers: "Revoke all other sessions",
	endOthersTitle: "Revoke all other sessions?",
	endOthersWhy: "Those browsers will be signed out. Your tokens remain valid.",
	signOutAll: "Sign out everywhere",
	signOutAllTitle: "Sign out everywhere?",
	signOutAllWhy: "All your sessions will be signed out, including this one. Your tokens remain valid.",
	ended: "Signed out",
};
