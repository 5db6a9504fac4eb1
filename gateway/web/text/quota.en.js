// The English texts of site/quota.js.
const texts = {
	title: "Quota",
	most: "Storage limit (GB)",
	warn: "Warning threshold (GB)",
	warnTooHigh: "The warning threshold must not exceed the storage limit.",
	versions: "Maximum versions per package",
	why: "Pushes, transfers and restores are rejected above the quota. Leave a field empty for no limit.",
};
