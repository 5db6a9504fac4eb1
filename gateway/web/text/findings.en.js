// The English texts of site/findings.js.
const texts = {
	vulnerabilities: "Vulnerabilities",
	components: "Components",
	vulnerability: "Vulnerability",
	severity: "Severity",
	component: "Component",
	version: "Version",
	fixedIn: "Fixed in",
	noFix: "No fix",
	exploited: "Known exploited",
	excepted: "Excepted",
	anySeverity: "Any severity",
	atLeast: (/** @type {string} */ name, /** @type {boolean} */ worst) => (worst ? name : `${name} or worse`),
	onlyFixable: "Only with a fix",
	findVulnerability: "Filter by ID or component",
	findComponent: "Filter by name",
	noMatch: "No matching entries",
};
