// The English texts of site/cleanup_notices.js.
export const texts = {
	kept: (/** @type {number} */ n, /** @type {string} */ tag) =>
		`${n === 1 ? "1 image matches, but is kept because it has" : `${n.toLocaleString("en")} images match, but are kept because they have`} other tags, such as ${tag}.`,
	advice: "An image is deleted only if all of its tags match. To delete such images, add a pattern for the other tags.",
	deletesAgain: (/** @type {Node} */ time) =>
		["Unless you change the retention rules, they can delete these images again ", time, "."],
	cleanupPaused: (/** @type {string | null} */ until) =>
		`Deletion by last pull is paused until ${until ? new Date(until).toLocaleString("en") : "a silent second site reports or is removed"}, because pull counts may be incomplete.`,
};
