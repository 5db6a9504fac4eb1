// The English texts of site/version.js.
const texts = {
	compare: "Compare",
	immutable: "Immutable tag",
	signatures: "Signatures",
	verify: "An attached signature proves nothing until it is verified. To verify it yourself, use the signer's public key or identity:",
	tagFormat: "attached with a cosign tag",
	attachedTo: (/** @type {string} */ kind) => `This ${kind} is attached to`,
	partOf: "This version is part of",
	configuration: "Configuration",
	labels: "Labels",
	annotations: "Annotations",
	tagMoved: (/** @type {string} */ tag) => `Not removed: ${tag} now points to another version. Reload the page.`,
};
