// The English texts of site/sso.js.
export const texts = {
	issuer: "Identity provider",
	issuerWhy:
		"The provider that members of this organization sign in with. Site admins configure the available providers. Changing the provider revokes all token authorizations below.",
	noIssuer: "None",
	noIssuers: "No identity provider is configured. Ask a site admin to add one.",
	required: "Require single sign-on",
	requiredWhy:
		"If single sign-on is required, members see only public content until they sign in with the provider, and must authorize their tokens for this organization. This also applies to you, so sign in with the provider first.",
	requiredChoices: {false: "Not required", true: "Required for all members"},
	age: "Maximum sign-in age",
	ageWhy: "If single sign-on is required, members whose last sign-in or renewal is older lose access, also with their tokens, until they sign in again.",
	address: "Single sign-on URL",
	tokens: "Authorized tokens",
	noTokens: "No tokens are authorized yet. Members authorize their tokens under Settings → Tokens.",
	person: "User",
	token: "Token",
	authorized: "Authorized",
	withdraw: "Deauthorize",
	withdrawWhy: (/** @type {string} */ login) => `The token cannot access this organization until ${login} authorizes it again.`,
};
