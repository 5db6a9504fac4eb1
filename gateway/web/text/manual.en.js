// The English texts of site/manual.js.

export const manual = {
	contents: "Contents",
	onThisPage: "On this page",
	link: "Link to this section",
	search: "Search the manual",
	results: (/** @type {string} */ query) => `Results for “${query}”`,
	found: (/** @type {number} */ shown, /** @type {number} */ all) =>
		all === 0 ? "No section contains all of these words." : `Showing ${shown} of ${all}.`,
	otherLanguage: "This page is in Chinese. ",
	start: "Quick start in English",
	startPage: "quick-start.md",
	// Translations for the navigation and the search, by file name or by anchor in the table of contents.
	titles: new Map(),
};
