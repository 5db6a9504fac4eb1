// The English texts of site/files.js.
export const f = {
	allLayers: "All layers, merged",
	layer: (/** @type {number} */ number) => `Layer ${number}`,
	filter: "Filter by name",
	filterShort: "Filter",
	directory: "Current directory",
	root: "All files",
	mode: "Mode",
	owner: "Owner",
	from: "From",
	hardLink: "hard link to ",
	deleted: "Deleted",
	opaque: "This layer replaces the whole directory",
	none: "No files",
	/** @param {string} first @param {string} last @param {string} all */
	range: (first, last, all) => `${first}–${last} of ${all}`,
	reading: "Reading…",
	/** @param {string} done @param {string} total @param {string} files */
	progress: (done, total, files) => `Read ${done} of ${total} · Files found: ${files}`,
	/** @param {number} number @param {string} why */
	failed: (number, why) => `Layer ${number} could not be read, so the list is incomplete. ${why}`,
	canceled: "Reading was canceled, so the list is incomplete.",
	tooMany: "There are too many files to show, so the list is incomplete. Choose a single layer, or use the REST API.",
	download: (/** @type {string} */ bytes) => `Download (${bytes})`,
	escapedNames: "Some names are not valid UTF-8. Their bytes are shown as \\xNN.",
	notUtf8: "This file is not valid UTF-8, so some characters are wrong. Download it to read it in its own encoding.",
	noPreview: "No preview: the file is binary or larger than 512 kB.",
};
