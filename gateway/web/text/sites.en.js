// The English texts of site/sites.js.

const texts = {
	title: "Second sites",
	reported: "Last report",
	silent: "Silent",
	lag: "Lag",
	unknown: "Unknown",
	seconds: (/** @type {string} */ n) => `${n} s`,
	removeTitle: (/** @type {string} */ name) => `Remove the site ${name}?`,
	removeWhy: "Cleanup will no longer wait for the pull counts of this site. If its gateways are still running, the site registers again.",
};
