// The English texts of site/login.js.
export const texts = {
	or: "or",
	directory: "If you have an account in the company directory, use its username and password.",
	noPassword: "Forgot your password, or never set one? Ask a site admin for a password reset link.",
	nameTaken: "This username is taken",
	newAccount: "Create a separate account",
	emergency: "Sign in with an emergency account",
	passwordsOff: "Only emergency accounts can sign in with a local password.",
	choosePassword: "Choose a password",
	passwordRule: "Use at least 10 characters. If you are signed in elsewhere, you will be signed out there.",
	setPassword: "Set password",
	noSetup: "This link is incomplete",
	noSetupWhy: "Open the full link that your site admin sent you, including the part after #.",
	passwordSet: "Your password has been set. Sign in to continue.",
	usedSetup: "This link is no longer valid",
	usedSetupWhy: "It has expired or was already used. If you have not set a password yet, ask a site admin for a new link.",
};
