// The English texts of site/errors.js.

/** @type {Record<string, string>} */
const values = {};

/** Only the codes whose API message does not suit a page. @type {Record<string, string>} */
const messages = {
	authentication_required: "Sign in to continue.",
	not_found: "This item does not exist, or you do not have access to it.",
	package_not_found: "The package has been deleted, or you no longer have access to it.",
	package_role_required: "You need the {role} role on {package}. A package admin can grant it.",
	read_only_site: "This is the read-only site {site}: push, sign in and make changes at {url}",
	unavailable: "The registry is temporarily unavailable. Try again later.",
};
