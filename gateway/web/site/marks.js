// The badges beside a version or tag: blocked, signed, SBOM, immutable and partly cached. They use fields that the
// lists already contain.
import {badge, size} from "./core.js";
import {texts} from "../text/marks";

/** The digest that a tag such as sha256-HEX.sig refers to, or null for an ordinary tag. @param {string} tag */
export function digestInTag(tag) {
	return /^(sha256-[0-9a-f]{64}|sha512-[0-9a-f]{128})([.]|$)/.exec(tag)?.[1].replace("-", ":") ?? null;
}

/** False if neither a scanner nor a policy concerns the version. @param {{trust?: Api.TrustSummary}} version */
export function hasTrust({trust}) {
	return trust !== undefined && (trust.policy !== "none" || trust.signed_by.length > 0 || !["off", "unsupported"].includes(trust.scan));
}

/** @param {{trust?: Api.TrustSummary, block?: string | null, signed?: boolean, has_sbom?: boolean, immutable_tags?: string[], missing_size?: number | null, compressed_size?: number | null}} version */
export function versionMarks({trust, block, signed, has_sbom, immutable_tags, missing_size, compressed_size}) {
	const immutable = immutable_tags?.slice(0, 20).join(", ");
	return [
		block && badge(texts.blocked, "danger", "lock", block),
		signed && !hasTrust({trust}) && badge(texts.signed, "good", "shield", texts.signedWhy),
		has_sbom && badge("SBOM", "", "list", texts.sbomWhy),
		immutable && badge(texts.immutable, "", "lock", texts.immutableWhy(immutable)),
		(missing_size === null ? compressed_size === 0 : missing_size) && badge(texts.missing(missing_size ? size(missing_size) : texts.layers), "", "download", texts.missingWhy),
	].flatMap(mark => (mark ? [" ", mark] : []));
}
