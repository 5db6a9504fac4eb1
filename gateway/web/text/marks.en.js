// The English texts of site/marks.js.
export const texts = {
	blocked: "Blocked",
	signed: "Signed",
	signedWhy: "A signature is attached. The registry has not verified it.",
	sbomWhy: "A software bill of materials is attached.",
	immutable: "Immutable",
	immutableWhy: (/** @type {string} */ tags) => `Cannot be moved or deleted: ${tags}`,
	layers: "Layers",
	missing: (/** @type {string} */ size) => `${size} not cached`,
	missingWhy: "These layers are fetched from the other registry when a client pulls them.",
};
