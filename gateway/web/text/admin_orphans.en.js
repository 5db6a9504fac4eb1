// The English texts of site/admin_orphans.js.
export const texts = {
	about: "The packages of deleted users and organizations can be restored to another owner until their restore window ends.",
	find: "Full name of a deleted account",
	none: "No orphaned packages",
	account: (/** @type {number} */ id, /** @type {boolean} */ together) =>
		`Deleted ${together ? "with" : "before"} the account (ID ${id})`,
	versions: "Versions",
	deleted: "Deleted",
	until: "Permanent deletion",
	restore: "Restore…",
	restoreAll: "Restore all of this account…",
	restoreTitle: (/** @type {string} */ name) => `Restore ${name}`,
	restoreAllTitle: (/** @type {string} */ login) => `Restore all packages that were deleted with ${login}`,
	restoreWhy: "A restored package is private, and loses its former roles, repository link and aliases.",
	newOwner: "New owner (user or organization)",
	force: "Restore even if the deleted account had blocked some of the images",
	partly: (/** @type {number} */ done, /** @type {number} */ all) => `Restored ${done} of ${all}.`,
	purge: "Purge…",
	purgeTitle: (/** @type {string} */ name) => `Permanently delete ${name}?`,
	purgeWhy: "All versions of this package will be deleted immediately. This cannot be undone.",
	purgeIt: "Delete permanently",
};
