// The English texts of site/version.js.
import {words} from "./core.js";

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
	tabs: words({label: "Version", overview: "Overview", vulnerabilities: "Vulnerabilities", layers: "Layers", files: "Files", attachments: "Attachments"}),
	platform: "Platform",
	ofAllPlatforms: "On all platforms:",
	allPlatforms: "All platforms",
	platformDigest: "Digest of this platform",
	platformSignatures: "Signatures of this platform",
	noPlatform: (/** @type {string} */ name) => `This version has no stored image for ${name}.`,
	noImage: "This index lists no image that is stored here.",
	layerFiles: (/** @type {number} */ number) => `Files of layer ${number}`,
	layerTotal: (/** @type {number} */ n, /** @type {string} */ bytes) => `${n} ${n === 1 ? "layer" : "layers"}, ${bytes} to download`,
	firstAttached: (/** @type {number} */ n) => `This page lists only the first ${n} attachments.`,
	noAttachments: "Nothing is attached to this version",
	noAttachmentsWhy: "Signatures, SBOMs and attestations appear here when a tool such as cosign or oras attaches them.",
};
