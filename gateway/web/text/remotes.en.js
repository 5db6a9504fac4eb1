// The English texts of site/remotes.js.
const texts = {
	add: {cache: "Add cache", pull: "Add pull rule", push: "Add push rule"},
	none: "No remotes",
	noneWhy: "A cache fetches images from another registry when clients request them. A pull rule copies selected images from another registry, and a push rule copies them to it.",
	needsOrganization: "A cache needs its own organization",
	needsOrganizationWhy: "The organization must have no packages or replication rules, because the cache maps every package name in it to the other registry. If you own one, add the cache in its settings.",
	createOrganization: "Create an organization for the cache",
	askAdmin: "Otherwise, ask a site admin to create one. For example, this command creates a cache of Docker Hub that you own:",
};
