// The English texts of site/deleted.js.
export const texts = {
	package: "Package",
	deleted: "Deleted",
	until: "Permanent deletion",
	by: (/** @type {string} */ login) => ` by ${login}`,
	none: "No deleted packages",
	noneWhy: "A deleted package is listed here for its admins until it is purged.",
	restored: (/** @type {string} */ name) => `${name} was restored`,
	purge: "Purge…",
	purgeTitle: (/** @type {string} */ name) => `Permanently delete ${name}?`,
	purgeWhy: "All versions of this package will be deleted immediately. This cannot be undone.",
	typeName: (/** @type {string} */ name) => `Type ${name} to confirm`,
	purgeIt: "Delete permanently",
	otherName: "The name does not match the package name.",
};
