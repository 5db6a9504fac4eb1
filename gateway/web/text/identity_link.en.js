// The English texts of site/identity_link.js.

export const n = {
	title: "Link your account",
	provider: "Provider",
	username: "Username at the provider",
	email: "Email address",
	subject: "Subject",
	signInFirst:
		"An account with this email address already exists. To link this identity to that account, sign in with the account's password or with another provider.",
	otherAccount: (/** @type {string} */ login) =>
		`You are signed in as ${login}, which does not have this email address. Sign in to the account that does.`,
	signInAgain: "To link this identity to your existing account, sign in to that account now.",
	signInToConfirm: "Sign in to confirm",
	askAdmin: "If you have no other way to sign in, send the provider and the subject to a site admin, who can link the account.",
	warning: (/** @type {string} */ login) =>
		`This identity will have full access to ${login}. Continue only if it is yours and you just signed in with it yourself.`,
	link: (/** @type {string} */ login) => `Link to ${login}`,
	expired: "Nothing to confirm",
	expiredWhy: "An account link must be confirmed within 10 minutes, in the same browser that you used to sign in with the provider.",
};
