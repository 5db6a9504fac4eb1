// The English texts of site/patterns.js.
const texts = {
	/** @param {string} pattern @param {number} n @param {string} unit @param {boolean} complete */
	matches: (pattern, n, unit, complete) =>
		`${pattern} matches ${n.toLocaleString("en")} stored ${unit}${n === 1 ? "" : "s"}` +
		(complete ? "." : " among the first 1,000."),
	/** @param {string} pattern @param {string} corrected */
	mistaken: (pattern, corrected) =>
		`${pattern} matches nothing, because patterns omit the owner and the registry. Use ${corrected}.`,
};
