// The English texts of site/storage.js.
import {plural} from "./grammar";

export const texts = {
	storage: "Storage",
	storageWhy: "The total size of the layers of all versions, excluding deleted versions. Shared layers are counted once. A quota also counts manifests and unfinished uploads.",
	pushesBlocked: "Pushes are rejected until you delete images or the quota is raised.",
	unique: (/** @type {string} */ bytes) => `${bytes} not shared with other packages`,
	deleted: (/** @type {string} */ bytes) => `${bytes} more in deleted versions`,
	largestOnly: (/** @type {number} */ n) => `These are the ${n} largest packages. `,
	allBySize: "All packages by size",
	deletedHead: "Deleted",
	incomplete: "Usage is still being calculated.",
	quota: "Quota",
	versions: (/** @type {number} */ n) => plural(n, "version", "versions"),
	versionLimit: (/** @type {string} */ versions) => `Each package can have ${versions}.`,
	fullPackages: "These packages have reached the version limit: ",
	toRules: "Free space automatically with retention rules",
	rules: "Retention rules",
	rulesWhy:
		"Rules run hourly. An image is deleted if each of its tags matches a rule and no keep condition applies. You can restore deleted images until they are purged (after 30 days by default).",
	inherited: (/** @type {string} */ owner) =>
		`Any rules of ${owner} also apply and can delete images of this package. The preview includes them.`,
	ownerRules: "View the owner's rules",
};
