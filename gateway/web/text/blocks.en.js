// The English texts of site/blocks.js.

export const texts = {
	why: "Nobody can pull, copy or replicate a blocked image, whatever their role. A block deletes nothing.",
	none: "Nothing is blocked here",
	add: "Block images",
	images: "Digests or tags",
	imagesWhy: "Paste the digests of indexes, images or layers from an advisory, or write one OWNER/NAME:TAG on each line.",
	platforms: "Platforms",
	onlyPlatform: (/** @type {string} */ name) => `Only ${name}`,
	allPlatforms: "All platforms",
	platformWhy: "Either choice stops pulls by this version's tags, because its index lists the blocked image. " +
		"If you block only one platform, the others can still be pulled by their own digests.",
	reason: "Reason",
	reasonWhy: "Every client whose pull is refused sees it. Characters outside ASCII appear as question marks there.",
	showAll: "Show or lift blocks",
	scope: "Scope",
	siteScope: "The block covers the whole site.",
	userScope: "The block covers only your packages. Other owners can still serve the same images.",
	orgScope: (/** @type {string} */ name) =>
		`The block covers only the packages of ${name}. Other owners can still serve the same images.`,
	review: "Review",
	block: "Block",
	summary: (/** @type {string} */ digests, /** @type {string} */ images) => `Digests: ${digests}. Affected images: ${images}.`,
	ignored: "These lines have no digest and are ignored:",
	unresolved: "These will not be blocked. If you mean one, give a complete digest, or a line with only the " +
		"OWNER/NAME:TAG of a stored image:",
	returned: (/** @type {string} */ tag) =>
		`${tag} stands for the blocked image from which it has returned. To block its current image, give the digest.`,
	moved: (/** @type {string} */ tag) => `${tag} has moved from a blocked image to a newer one, which may be the fix.`,
	waitingTags: (/** @type {string} */ tags) =>
		`Upstream has moved these tags to one of the images, which the cache skips while it is blocked: ${tags}`,
	irreversible: (/** @type {string} */ tags) =>
		`These cached tags have no earlier image to return to, and are refused until they move: ${tags}`,
	digest: "Digest",
	tags: "Tags",
	deleted: "Deleted",
	incomplete: "This package has more affected images than were examined.",
	shared: "These images are not blocked with their index, because an unblocked index that was stored before " +
		"the block lists them:",
	pulledBy: "Pulled by",
	lastPull: "Last request",
	anonymous: "Anonymous",
	noPulls: "No pull is recorded.",
	clusters: (/** @type {string} */ names) => `Running in: ${names}`,
	noClusters: "No cluster has reported that it runs these images.",
	records: (/** @type {string} */ since, /** @type {string} */ until) =>
		`The pull records cover the time from ${since} to ${until}.`,
	gaps: " They have gaps.",
	progress: (/** @type {string} */ found, /** @type {string} */ remaining) =>
		`Affected packages so far: ${found}. Left to examine: at least ${remaining}.`,
	ambiguous: (/** @type {string} */ tag) => `${tag} can mean several images. Only those that you choose are blocked.`,
	states: {current: "Current", waiting: "Waiting", former: "Former", withdrawn: "Withdrawn upstream"},
	from: "Since: ",
	until: "Until: ",
	choose: "Choose",
	listed: "In the list",
	chooseFirst: "Choose the image to block.",
	copies: "The packages below have a platform of a listed index, but not the index. This list does not stop these copies.",
	addCopies: "Add the copies to the list",
	revert: "Return these cached tags to their previous images",
	blocked: "The blocks are in force",
	skipped: "These entries were skipped, and are not blocked:",
	reverted: (/** @type {string} */ tag) => `${tag} now points to `,
	notReverted: (/** @type {string} */ tag) =>
		`${tag} was not returned: it is immutable or has moved, or its earlier images are blocked or were withdrawn upstream.`,
	kinds: {site: "second site", standby: "standby"},
	unnamed: "that is not connected",
	lagging: (/** @type {string} */ kind, /** @type {string} */ name) =>
		`Gateways that read from the ${kind} ${name} refuse the images only once it has caught up.`,
	limits: "A node that has an image can still start it without asking the registry, and a mirror's client can fall " +
		"back to upstream.",
	since: "Blocked",
	affected: "Affected images",
	lift: "Lift",
	liftTitle: "Lift this block?",
};
