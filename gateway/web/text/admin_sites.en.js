// The English texts of site/admin_sites.js.

export const texts = {
	why: "Retention by last pull and cache eviction pause while a second site is silent.",
	none: "No second site is registered. A site registers when its first gateway starts.",
	reported: "Last report",
	silent: "Silent",
	lag: "Lag",
	unknown: "Unknown",
	seconds: (/** @type {string} */ n) => `${n} s`,
	removeTitle: (/** @type {string} */ name) => `Remove the site ${name}?`,
	removeWhy: "Cleanup will no longer wait for the pull counts of this site. If its gateways are still running, the site registers again.",
};
