// The English texts of site/copy.js.
const texts = {
	title: "Copy to another package",
	explanation: "The copy has the same digest, and includes the version's platforms, signatures and SBOMs.",
	package: "Target package",
	packageHint: "It is created if it does not exist.",
	invalidPackage: "Enter OWNER/NAME in lower case, without a tag.",
	tag: "Tag",
	tagHint: "Leave the field empty for an untagged copy.",
	invalidTag: "Use letters, digits, underscores, periods and hyphens, and do not begin with a period or a hyphen.",
	copy: "Copy version",
	copied: "Version copied",
	moveTitle: "Move the existing tag?",
	moveWhy: (/** @type {string} */ tag, /** @type {string} */ digest) => `${tag} will point to this version instead of ${digest}.`,
	move: "Copy and move tag",
	revoked: (/** @type {string} */ digest) => `The attachment ${digest.slice(0, 19)} was not copied, because the target has revoked it or a signature in it.`,
	keptTag: (/** @type {string} */ tag) => `${tag} was not copied, because it would replace the target's own attachments.`,
};
