// The English texts of site/bucket.js.

export const texts = {
	bucket: "Bucket",
	location: "Location",
	state: "State",
	unknown: "Unknown",
	lastReport: "Last report: ",
	reachable: "Reachable",
	unreachable: "Unreachable",
	error: "Error",
	mode: "Mode",
	modes: {
		none: "The setting bucket.url is missing.",
		copy: "All layers are on the disks, and are copied to the bucket.",
		tier: "Layers are copied to the bucket, and unused ones are evicted from the disks.",
		primary: "Pushes are stored in the bucket, and the disks are a cache.",
		drain: "All layers are copied back to the disks. New layers are not copied to the bucket.",
	},
	readOnly: "The bucket is read-only, so pushes are stored only on the disks.",
	layers: (/** @type {string} */ text, /** @type {number} */ n, /** @type {string} */ bytes) =>
		n === 0 ? "None" : `${text} ${n === 1 ? "layer" : "layers"}, ${bytes}`,
	stored: "In the bucket",
	cold: "Only in the bucket",
	waiting: "Waiting to be copied",
	oldest: "Oldest: ",
	hot: "Layers on the disks",
	hotOnly: "The disk space used also includes overhead and data that is not yet freed.",
	limit: (/** @type {string} */ bytes) => `Cache size: ${bytes}`,
	adopted: "Layers imported in place",
	dead: "Objects to be deleted",
};
