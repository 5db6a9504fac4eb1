// The English texts of site/partial_matches.js.
const texts = {
	kept: (/** @type {number} */ n, /** @type {string} */ tag) =>
		`${n === 1 ? "1 image matches, but is kept because it has" : `${n.toLocaleString("en")} images match, but are kept because they have`} other tags, such as ${tag}.`,
	advice: "An image is deleted only if all of its tags match. To delete such images, add a pattern for the other tags.",
};
