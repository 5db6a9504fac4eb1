// The English texts of site/layer.js.
/** @type {Record<string, string>} */
export const faults = {
	not_tar: "The layer is not a tar archive, or uses a compression other than gzip or zstd.",
	damaged: "The layer is damaged or truncated.",
	expansion: "The layer expands to more than 100 times its size, so reading was stopped.",
	window: "The layer needs a zstd window of more than 32 MiB.",
	header: "The layer has a path or a tar header that is too long.",
	entries: "The layer has more than 1,000,000 entries.",
	not_stored: "The registry does not store one of the layers.",
	blocked: "One of the layers belongs to a blocked image.",
	too_many: "The two images have too many files to compare.",
	foreign: "This is a foreign layer. Clients download it from another server, and this registry does not store it.",
	incomplete: "The file is incomplete. The layer is damaged or truncated, or the connection was interrupted.",
	interrupted: "The connection was interrupted. Reload the page to try again.",
};
