// The English texts of site/suggestions.js.

export const suggestions = {
	title: "Suggestions",
	tag: "Tag",
	commit: "Commit",
	digest: "Digest",
	deleted: "deleted image",
	package: "Package",
	account: "Account",
};
