// The English texts of site/exception.js.
const texts = {
	add: "Add an exception",
	edit: "Edit exception",
	apply: "Apply",
	subject: "Vulnerability or digest",
	subjectWhy: "The policy ignores a vulnerability, such as CVE-2021-44228, in every version. A digest exempts one version from all rules.",
	shortDigest: "Enter the complete digest.",
	packagesWhy: "Patterns such as prod/*, separated by commas. Leave empty for all packages.",
	reason: "Reason",
	until: "Expires",
	untilWhy: "In your time zone. Leave empty for a permanent exception.",
	past: "Enter a time in the future.",
	addTo: "Add it for this package to",
	policyOf: (/** @type {string} */ name) => `The policy of ${name}`,
	choosePolicy: "Select a policy.",
	noPolicy: (/** @type {string} */ owner) => `No policy that you can change has a rule for this. Only an owner of ${owner} can add an exception to its policy.`,
};
