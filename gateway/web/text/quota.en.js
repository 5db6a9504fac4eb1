// The English texts of site/quota.js.
export const texts = {
	title: "Quota",
	most: "Storage limit (GB)",
	warn: "Warning threshold (GB)",
	warnTooHigh: "The warning threshold must not exceed the storage limit.",
	sizeRule: (/** @type {number} */ max) => `Enter a number from 0 to ${max} without commas, such as 1.5.`,
	countRule: (/** @type {number} */ max) => `Enter a whole number from 0 to ${max}.`,
	versions: "Maximum versions per package",
	why: "Pushes, transfers and restores are rejected above the quota. Leave a field empty for no limit. 1 GB is 1,000,000,000 bytes.",
};
