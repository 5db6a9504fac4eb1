// The English texts of site/markdown.js.

const markdown = {
	copy: "Copy code",
	linkTo: (/** @type {string} */ heading) => `Link to ${heading}`,
	tooComplex: "This document is too large or too complex to render. Its source is shown instead.",
};
