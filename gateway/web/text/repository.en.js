// The English texts of site/repository.js.
export const texts = {
	register: "Register repository",
	registerWhy: (/** @type {string} */ owner) =>
		`Packhouse stores no source code. Registering a repository lets you link packages of ${owner} to it, and give its users and CI jobs access.`,
	notMember: (/** @type {string} */ owner) => `You are not a member of ${owner}, so you cannot register a repository there.`,
	edit: "Edit repository",
	nameRule: "Use up to 100 letters, digits, periods, hyphens and underscores.",
	description: "Description (optional)",
	source: "Source URL (optional)",
	sourceWhy: "Pushing an image with this URL in its org.opencontainers.image.source label links its package to this repository.",
	sourceOwners: "Only owners of the organization can set the source URL.",
	sourceTaken: "Another repository already has this URL.",
	sourceRule: "Enter a URL such as https://github.com/acme/web.",
	visibilityWhy: "Who can see the repository. Packages do not inherit this setting.",
	link: "Link a repository",
	linkWhy: "The package will show the repository's description and README. You need the write role on the repository.",
	repository: "Repository name or URL",
	registerThis: "Register this repository…",
	unknown: (/** @type {string} */ name) => `“${name}” is not registered, or you do not have access to it. You can register it below.`,
	otherOwner: (/** @type {string} */ owner) => `The repository must belong to ${owner}.`,
};
