// The English texts of site/tokens.js.
export const texts = {
	authorized: (/** @type {string} */ org) => `Authorized for ${org}`,
	notAuthorized: (/** @type {string} */ org) => `Not authorized for ${org}`,
	authorize: "Authorize",
	withdraw: "Deauthorize",
	signOn: "Use single sign-on to authorize",
};
