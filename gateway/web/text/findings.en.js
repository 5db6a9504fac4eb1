// The English texts of site/findings.js.
import {words} from "./grammar";

export const texts = {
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
	noMatch: "No matching entries",
	views: words({upgrades: "By upgrade", vulnerabilities: "All findings", components: "Components"}),
	find: "Filter by ID or component",
	affected: "Affected images",
	noFixYet: "No fix yet",
	/** @param {string} fixed @param {string} all */
	fixes: (fixed, all) => (fixed === all ? `Upgrade fixes ${fixed}` : `Upgrade fixes ${fixed} of ${all}`),
	staleExport: "The file may be incomplete, because the vulnerability database is outdated.",
	partialExport: "The file is incomplete, because the image was only partly scanned.",
};
