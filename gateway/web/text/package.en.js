// The English texts of site/package.js.

export const overview = {
	cachedFrom: "Cached from",
	repository: "Repository",
	releasesFirst: "Latest releases and tags",
	tagged: "Tagged images",
	taggedCount: (/** @type {{tags: number, images: number, complete: boolean}} */ {tags, images, complete}) =>
		`${images}${complete ? "" : "+"}, with ${tags}${complete ? "" : "+"} ${tags === 1 ? "tag" : "tags"}`,
	overQuota: (/** @type {string} */ name) => `${name} has reached its storage quota, so pushes will fail. Delete versions, or ask for a larger quota.`,
	showStorage: "Show storage",
	missing: (/** @type {string} */ reference) => `This package has no version “${reference}”.`,
};
