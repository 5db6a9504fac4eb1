// The English texts of site/account_state.js.

/** @type {Record<string, [text: string, why: string]>} */
export const stateTexts = {
	administrator: ["Suspended", "A site administrator has suspended this user."],
	directory: ["Suspended by the directory", "The directory has disabled or removed this user."],
	provider_refused: ["Blocked by the provider", "The identity provider has refused this user, whose tokens do not work until the next sign-in."],
	sign_in_ended: ["Blocked: sign-in expired", "This user's tokens do not work until the next sign-in through an identity provider."],
	sign_in_due: ["Must sign in soon", "This user will be blocked without a new sign-in through an identity provider."],
	not_verified: ["Not verified", "No identity provider verifies this user, who would keep access after leaving."],
};
