// The English texts of site/remotes.js.
export const texts = {
	add: {cache: "Add cache", pull: "Add pull rule", push: "Add push rule"},
	none: "No remotes",
	noneWhy: "A cache fetches images from another registry when clients request them. A pull rule copies selected images from another registry, and a push rule copies them to it.",
	needsOrganization: "A cache needs its own organization",
	needsOrganizationWhy: "In an organization with a cache, every package comes from the other registry. If you own an organization that has no packages or replication rules, add the cache in that organization's settings.",
	askAdmin: "Otherwise, ask a site admin to create the cache. For example, this command creates a cache of Docker Hub that you own:",
};
