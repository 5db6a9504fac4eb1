// The English texts of site/readme.js.

export const readme = {
	write: "Write",
	preview: "Preview",
	content: "Content",
	hint: "GitHub Flavored Markdown. Overrides the README of a linked repository. Save an empty text to remove it.",
	theirs: "The README changed while you were editing. It now reads:",
	conflict: "Not saved. Merge the other changes into your text, or save again to overwrite them.",
};
