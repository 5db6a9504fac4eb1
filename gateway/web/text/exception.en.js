// The English texts of site/exception.js.
export const texts = {
	add: "Add an exception",
	edit: "Edit exception",
	apply: "Apply",
	subject: "Vulnerability or digest",
	subjectWhy: "Enter a vulnerability ID, such as CVE-2021-44228, to ignore it in every version. Enter a digest to exempt one version from all rules.",
	oneId: "Enter one vulnerability ID, such as CVE-2021-44228, or one digest. Each needs its own exception.",
	shortDigest: "Enter the complete digest.",
	packagesWhy: "Patterns such as prod/*, separated by commas. Leave empty for all packages.",
	reason: "Reason",
	until: "Expires",
	untilWhy: "In your time zone. Leave empty for a permanent exception.",
	past: "Enter a time in the future.",
	addTo: "Policies to update (for this package only)",
	policyOf: (/** @type {string} */ name) => `The policy of ${name}`,
	choosePolicy: "Select a policy.",
	noPolicy: (/** @type {string} */ owner) => `This exception would have no effect on any policy that you can change. Only an owner of ${owner} can add an exception to that account's policy.`,
};
