// The English texts of site/errors.js. They replace the API's messages for fields that describe JSON, or give no remedy.

/** @type {Record<string, string>} */
export const values = {};

/** @type {Record<string, string>} */
export const messages = {
	creation_rule_invalid: "Enter the required claims, and a template for the username.",
	expiry_in_past: "Choose a date in the future.",
	full_package_name_invalid: "Enter the package in lowercase with its owner, such as acme/web.",
	hook_events_invalid: "Select at least one event.",
	login_invalid: "Enter a name of letters, digits and single hyphens, such as ada.",
	repository_characters_invalid: "Use 1 to 100 letters, digits, periods, hyphens and underscores.",
	scanner_name_invalid: "Use 1 to 63 lowercase letters, digits, periods, hyphens and underscores.",
	search_invalid: "Enter at least one letter or digit.",
	time_invalid: "Enter a valid date.",
	token_limits_invalid: "Enter existing owners or their packages, such as acme or acme/web.",
	url_invalid: "Enter a URL such as https://example.org/acme/web.",
	visibility_not_listed: "The visibility of new packages must be one that the organization allows.",
};
