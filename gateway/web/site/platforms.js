// Names the images of a version by their platforms, for the version's page and for comparisons.

/** @typedef {{id: number | null, digest: string, bytes: number | null, kind: string | null}} Image */

/** @param {Api.VersionPlatform | null} platform */
export function platformName(platform) {
	return [platform?.os, platform?.architecture, platform?.variant, platform?.["os.version"]].filter(Boolean).join("/");
}

/** Whether an index entry is an attestation or a SOCI index. @param {Api.VersionContents["manifests"][0]} entry */
export function isAttachment({kind, platform, artifact_type}) {
	return kind === "attestation" || (!platform && artifact_type === "application/vnd.amazon.soci.index.v2+json");
}

/** The manifests that an index lists, without attachments, or the version itself. @param {Required<Api.VersionContents>} contents */
export function imagesOf({version, manifests, manifest_count}) {
	/** @type {Map<string, Image>} */
	const images = new Map();
	if (manifest_count === 0)
		images.set(platformName(version.platform), {id: version.id, digest: version.name, bytes: version.compressed_size, kind: version.kind});
	for (const {kind, platform, version_id, digest, compressed_size} of manifests.filter(one => !isAttachment(one))) {
		const name = platformName(platform);
		// An index can list several images for one platform, or images without a platform.
		images.set(name === "" || images.has(name) ? `${name} #${images.size + 1}`.trim() : name, {id: version_id, digest, bytes: compressed_size, kind});
	}
	return images;
}

/** The URL of this page with other parameters; null removes one. @param {Record<string, string | null>} changes */
export function withParameters(changes) {
	const query = new URLSearchParams(location.search);
	for (const [name, value] of Object.entries(changes)) {
		if (value === null) query.delete(name);
		else query.set(name, value);
	}
	return `${location.pathname}${query.size > 0 ? `?${query}` : ""}`;
}

/** A build step without the shell that runs it. @param {string | null | undefined} text */
export function stepText(text) {
	return text?.replace(/^\/bin\/sh -c (#\(nop\) +)?/, "");
}
