// The status of an image, as badges or as notices, and the other badges beside a version or tag: signed, SBOM,
// immutable and partly cached. They use fields that the lists already contain.
import {badge, el, notice, redrawSoon, size} from "./core.js";
import {violationText} from "./reason";
import {texts} from "../text/marks";

/** @typedef {{status?: Api.VersionStatus}} Marked an image in any list of the API */

/** @type {Record<string, import("./core.js").Tone>} */
const TONES = {blocked: "danger", refused: "danger", deleted: "", checking: "", held: ""};

/** @param {Api.VersionCondition} condition */
function describe({state, reason, until}) {
	const [label, meaning] = texts.states[state],
		fromPolicy = ["refused", "audit", "spared", "grace", "exempted"].includes(state);
	const details = [
		reason && (texts.reasons[state] ?? texts.reason) + (fromPolicy ? violationText(reason) : reason),
		until && texts.until(new Date(until).toLocaleString(document.documentElement.lang)),
	];
	return {label, meaning, details: details.filter(Boolean), tone: TONES[state] ?? "warning"};
}

/**
 * A badge for each condition, with the reason as its title.
 * @param {Marked} image @param {string | null} [href] the version's page, which has the actions that change it
 */
export function statusMarks({status = []}, href) {
	return [...new Map(status.map(one => [one.state, describe(one)])).values()].flatMap(({label, meaning, details, tone}) => {
		const mark = badge(label, tone, tone === "danger" ? "lock" : undefined, [meaning, ...details].join("\n"));
		return [" ", href ? el("a", {class: "mark", href}, mark) : mark];
	});
}

/**
 * A notice for each condition, for places where the user is about to use the image.
 * @param {Marked} image @param {string[]} omitted states that the page explains otherwise
 * @param {string | ((one: Api.VersionCondition) => import("./core.js").Child)} [action] or the version's page
 */
export function statusNotices({status = []}, omitted, action) {
	return status.filter(one => !omitted.includes(one.state)).map(one => {
		const {meaning, details, tone} = describe(one),
			more = typeof action === "string" ? el("a", {href: action}, texts.details) : action?.(one);
		return notice(tone, el("p", null, el("strong", null, meaning)),
			details.map(text => el("p", null, el("bdi", null, text))), more);
	});
}

/** The digest that a tag such as sha256-HEX.sig refers to, or null for an ordinary tag. @param {string} tag */
export function digestInTag(tag) {
	return /^(sha256-[0-9a-f]{64}|sha512-[0-9a-f]{128})([.]|$)/.exec(tag)?.[1].replace("-", ":") ?? null;
}

/** False if neither a scanner nor a policy concerns the version. @param {{trust?: Api.TrustSummary}} version */
export function hasTrust({trust}) {
	return trust !== undefined && (trust.policy !== "none" || trust.signed_by.length > 0 || !["off", "unsupported"].includes(trust.scan));
}

/** @param {Marked & {trust?: Api.TrustSummary, signed?: boolean, has_sbom?: boolean, immutable_tags?: string[], missing_size?: number | null, compressed_size?: number | null}} version @param {string | null} [href] */
export function versionMarks({trust, status, signed, has_sbom, immutable_tags, missing_size, compressed_size}, href) {
	const immutable = immutable_tags?.slice(0, 20).join(", ");
	if (status?.some(one => one.state === "checking")) redrawSoon();
	return statusMarks({status}, href).concat([
		signed && !hasTrust({trust}) && badge(texts.signed, "good", "shield", texts.signedWhy),
		has_sbom && badge("SBOM", "", "list", texts.sbomWhy),
		immutable && badge(texts.immutable, "", "lock", texts.immutableWhy(immutable)),
		(missing_size === null ? compressed_size === 0 : missing_size) && badge(texts.missing(missing_size ? size(missing_size) : texts.layers), "", "download", texts.missingWhy),
	].flatMap(mark => (mark ? [" ", mark] : [])));
}
