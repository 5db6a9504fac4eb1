// The English texts of site/marks.js.
export const texts = {
	/** The label and the explanation of each state. @type {Record<string, string[]>} */
	states: {
		deleted: ["Deleted", "This version was deleted."],
		blocked: ["Blocked", "This version is blocked, so pulls fail."],
		refused: ["Refused", "A pull policy refuses this version, so pulls fail."],
		checking: ["Check pending", "The pull policy has not checked this version yet, so pulls may fail."],
		audit: ["Would be refused", "This version violates a pull policy that is in audit mode."],
		spared: ["Allowed (running)", "This version violates a pull policy, but a cluster is running it."],
		grace: ["Grace period", "A pull policy will refuse this version after a grace period."],
		exempted: ["Exempted", "A pull policy has an exception for this version."],
		waiting: ["Waiting", "The cache does not serve this version under its upstream tag yet."],
		update_waiting: ["Update waiting", "Upstream has a newer image, which the cache does not serve yet."],
		partly_scanned: ["Partly scanned", "Parts of this version were not checked for vulnerabilities."],
		held: ["Held", "A hold protects this version from deletion."],
	},
	/** What precedes the reason. @type {Record<string, string>} */
	reasons: {
		exempted: "Excepted: ", waiting: "Tag: ", update_waiting: "Tag: ", partly_scanned: "Scan failed: ", held: "Held by: ",
	},
	reason: "Reason: ",
	until: (/** @type {string} */ time) => `Until ${time}.`,
	details: "Show the version",
	signed: "Signed",
	signedWhy: "A signature is attached. The registry has not verified it.",
	sbomWhy: "A software bill of materials is attached.",
	immutable: "Immutable",
	immutableWhy: (/** @type {string} */ tags) => `Cannot be moved or deleted: ${tags}`,
	layers: "Layers",
	missing: (/** @type {string} */ size) => `${size} not cached`,
	missingWhy: "These layers are fetched from the other registry when a client pulls them.",
};
