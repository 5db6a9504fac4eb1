// The English texts of site/search.js.

const search = {
	title: "Search",
	how: "Search for packages by the start of any word in their name or description, or for people and organizations by part of their name. To search one owner's packages, use a slash, as in acme/w. You can also paste an image reference, a digest or a CVE ID.",
	allOf: (/** @type {string} */ owner) => `All packages of ${owner}`,
	nothing: (/** @type {string} */ words) => `No results for “${words}”`,
	inImages: "Search the components of images",
	shortDigest: "The digest is too short",
	shortDigestWhy: "Enter at least 7 hexadecimal digits.",
	signInWhy: "Only public packages were searched. Sign in to include the others that you have access to.",
	people: "People and organizations",
	organization: "organization",
};
