// The English texts of site/search.js.

export const search = {
	title: "Search",
	how: "Enter part of a name, a tag, a commit, a digest or a CVE ID, or paste a line that names an image. " +
		"To narrow the search, add an owner or a name, as in acme/web 2.5.4.",
	images: "Images",
	deleted: "Deleted images",
	matched: {tag: "found by tag", commit: "found by commit", digest: "found by digest"},
	moreImages: "More images match. Add an owner or a name, as in acme/web latest.",
	allOf: (/** @type {string} */ owner) => `All packages of ${owner}`,
	nothing: (/** @type {string} */ words) => `No results for “${words}”`,
	inImages: "Search the components of images",
	shortDigest: "The digest is too short",
	shortDigestWhy: "Enter at least 7 hexadecimal digits.",
	signInWhy: "Only public packages were searched. Sign in to include the others that you have access to.",
	people: "People and organizations",
	organization: "organization",
};
