// The English texts of site/deletion.js.
const texts = {
	canBeRestored: (/** @type {string} */ time) => `You can restore deleted versions from the Deleted tab for ${time}.`,
	partly: (/** @type {number} */ deleted, /** @type {number} */ failed) => `${deleted} deleted, ${failed} failed.`,
	attached: "Will remain in effect until the image is deleted",
	attachedWhy: "These signatures and attestations belong to a tagged or held image.",
	revokeNow: "Revoke them now. A pull policy may then refuse the image.",
	revokeTitle: "Revoke this attachment?",
	revokeWhy: "will no longer apply to its image. A pull policy may then refuse the image.",
	notDeleted: "Not deleted",
	partShared: "shared with another image",
	partTagged: "has its own tag",
	partProtected: "held, protected or recently pushed again; Clean up can delete it later",
	justRefused: (/** @type {string} */ reason) => `The image has changed since the preview: ${reason}. Reload the page.`,
	removeWhy: "Deleting a version removes all of its tags. To keep the version and its other tags, remove a tag instead.",
	removeOnly: (/** @type {string} */ tags) => `Remove only ${tags}`,
	removeMatching: (/** @type {number} */ n) => `Remove only the ${n} matching tags`,
	example: "e.g. pr-*, edge-*",
	durationExample: "e.g. 90d",
	invalidDuration: (/** @type {string} */ text) => `“${text}” is not a duration from 0s to 3650d, such as 12h or 30d. Write three months as 90d.`,
	tagsAdded: (/** @type {string} */ tags) =>
		`Nothing was deleted, because tags were added while this dialog was open: ${tags}. Review the list and confirm again.`,
	tagMoved: (/** @type {string} */ tag) => `Not removed: ${tag} now points to another version. Reload the page.`,
};
