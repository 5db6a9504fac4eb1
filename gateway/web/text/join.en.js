// The English texts of site/join.js.
export const texts = {
	title: "Invitation",
	join: (/** @type {string} */ org) => `Join ${org}`,
	invited: (/** @type {string} */ inviter, /** @type {boolean} */ owner) => `${inviter} invited you to become ${owner ? "an owner" : "a member"}.`,
	teams: (/** @type {string} */ teams) => `Teams: ${teams}.`,
	accept: (/** @type {string} */ login) => `Accept as ${login}`,
	authenticated: (/** @type {string} */ provider, /** @type {string} */ name) => `${provider} identified you as ${name}. Choose your username for this registry.`,
	create: "Create account and join",
	existing: "Already have an account? Sign in",
	or: "or",
	email: "Email address (optional)",
	emailTaken: "Another account has this address. Sign in to that account, or use another address.",
	passwordRule: "Use at least 10 characters.",
	invalid: "This invitation is not valid",
	invalidWhy: "Open the full link, including the part after #. If it has expired, was revoked or was already used, ask an owner for a new one.",
	access: "To pull a private package, you or your team also need a role on it.",
};
