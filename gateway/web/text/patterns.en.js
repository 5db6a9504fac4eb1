// The English texts of site/patterns.js.
export const texts = {
	/** @param {string} pattern @param {number} n @param {string} unit @param {boolean} complete */
	matches: (pattern, n, unit, complete) =>
		n === 0 && !complete
			? `${pattern} had no match when counting stopped at its limit.`
			: `${pattern} matches ${complete ? "" : "at least "}${n.toLocaleString("en")} stored ${unit}${n === 1 ? "" : "s"}.`,
	/** @param {string} pattern @param {string} prefix */
	mistaken: (pattern, prefix) => `${pattern} begins with ${prefix}, but patterns omit the owner and the registry.`,
};
