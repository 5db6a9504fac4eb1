// The English texts of site/markdown.js.

export const markdown = {
	copy: "Copy code",
	/** @type {Record<string, string>} */
	alerts: {note: "Note", tip: "Tip", important: "Important", warning: "Warning", caution: "Caution"},
	linkTo: (/** @type {string} */ heading) => `Link to ${heading}`,
	tooComplex: "This document is too large or too complex to render. Its source is shown instead.",
};
