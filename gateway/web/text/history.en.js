// The English texts of site/history.js.
export const texts = {
	compare: "Compare with previous",
	rollBack: "Roll back",
	rollBackTitle: (/** @type {string} */ tag) => `Roll back ${tag}?`,
	rollBackWhy: (/** @type {string} */ tag, /** @type {string} */ digest) => `The tag ${tag} will point to ${digest}. No version is deleted.`,
	compareFirst: (/** @type {string} */ digest) => `Compare with the current version (${digest})`,
	tagChanged: (/** @type {string} */ tag) => `Not rolled back: ${tag} has changed since you opened this page. Reload the page to see its current version.`,
	versionDeleted: "This version has been deleted. Restore it before you roll back.",
	waiting: (/** @type {string} */ tag) => `Upstream has moved ${tag}. The cache still serves the earlier image.`,
	waitingTags: "Newer upstream images are waiting for these tags:",
	until: (/** @type {string} */ time) => `waits until ${time}`,
	due: "is served from the next pull on",
	blocked: "is blocked",
	release: "Release now",
	releaseTitle: (/** @type {string} */ tag) => `Release ${tag}?`,
	releaseWhy: (/** @type {string} */ digest) =>
		`The next pull gets ${digest} without its delay, unless upstream withdraws it first.`,
};
