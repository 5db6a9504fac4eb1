// What a version's page shows of its trust report: the policy's verdict, origin, signers, attestations and scan results.
// version.js loads it only if a scanner or a policy concerns the version.
import {ago, api, badge, card, el, icon, loadInto, notice, redrawSoon, showToast, whileBusy} from "./core.js";
import {findings, upgradeLine} from "./findings";
import {withParameters} from "./platforms";
import {violationText} from "./reason";
import {severityBar, severityNames, toneOf, trustHeading} from "./trust_marks";
import {texts} from "../text/trust";

/** @typedef {ReturnType<typeof import("./listing.js").packageHere>} Here */

const RELEASE = /^(v\d+|\d+\.\d+)(\.\d+)*/i;

/**
 * Links to a newer tag that passes the policy. For a release, that is the highest release with the same suffix, such as
 * -alpine, so that neither a backport nor a prerelease is offered. Otherwise it is the latest push.
 * @param {Here} here @param {Required<Api.PackageVersion>} version
 */
async function allowedTagLink(here, version) {
	const suffixOf = (/** @type {string} */ tag) =>
		(RELEASE.test(tag) ? tag.replace(RELEASE, "").replace(/\d+/g, "") : null);
	const suffixes = version.metadata.container.tags.map(suffixOf)
		.flatMap(suffix => (suffix === null ? [] : [suffix, suffix.replace(/^[-.]?(alpha|beta|rc)\.?/, "")]));
	const isRelease = suffixes.length > 0;
	const filter =
		`kind=${version.kind === "artifact" ? "artifact" : "image,index"}&sort=${isRelease ? "version" : "created"}`;
	/** @type {Required<Api.PackageVersion>[]} */
	const versions = (await api(`${here.path}/versions?include=trust&tagged=true&${filter}&after=&per_page=50`)).data;
	for (const {id, metadata, trust} of versions) {
		if (isRelease ? id === version.id : id <= version.id) break;
		const tags =
			metadata.container.tags.filter(tag => !isRelease || suffixes.some(suffix => suffix === suffixOf(tag)));
		const [tag] = tags.sort((a, b) => b.split(".").length - a.split(".").length);
		if (tag && trust.policy === "passed")
			return el("a", {class: "button", href: here.below(id)}, texts.useAllowed(tag));
	}
	return null;
}

/** @param {Api.TrustReport["policy"]} policy @param {Here} here @param {import("./core.js").Child[]} actions */
function verdict({state, violations}, here, actions) {
	if (state === "none" || state === "passed") return null;
	const items = violations.map(one =>
		el(
			"li",
			null,
			texts.policyOf(one.policy === "owner" ? here.owner : here.full),
			el("bdi", null, violationText(one.message)),
			new Date(one.from).getTime() > Date.now() && [" (", texts.takesEffect, ago(one.from, "long", texts.soon), ")"],
		),
	);
	return notice(
		toneOf(state),
		el("strong", null, texts.verdicts[state]),
		items.length > 0 && [el("ul", {class: "violations"}, items), ...actions],
	);
}

/** For example "Pushed by release.yml of acme/app, commit 1a2b3c4". @param {NonNullable<Api.TrustReport["origin"]>} origin */
function originText({repository, issuer, claims}) {
	const claim = (/** @type {string} */ name) => String(claims[name] ?? "");
	const file = (claim("workflow_ref") || claim("ci_config_ref_uri")).replace(/@.*/s, "").replace(/.*\//s, "");
	return el(
		"details",
		null,
		el("summary", null, el("bdi", null, texts.pushedBy(file, repository ?? texts.deletedRepository, claim("sha").slice(0, 7)))),
		definitions([["iss", issuer], ...Object.entries(claims).map(([name, value]) => [name, el("code", null, value)])]),
	);
}

/** @param {any[][]} rows a term and its description; rows without a description are left out */
function definitions(rows) {
	return el("dl", {class: "config"}, rows.map(([term, text]) => (text ? [el("dt", null, term), el("dd", null, text)] : null)));
}

/** @param {Api.TrustReport["attachments"][number] & {error?: string | null}} one @param {Here} here */
function attachment({version_id, predicate_type, format, state, signers, provenance, error}, here) {
	const kind = provenance ? texts.provenance : predicate_type?.startsWith("https://openvex.dev/ns") ? "OpenVEX" : (predicate_type ?? texts.formats[format]);
	const name = predicate_type === "https://sigstore.dev/cosign/sign/v1" ? texts.signature : kind;
	const facts = Object.entries(provenance ?? {}).filter(([, value]) => value !== null);
	return el(
		"div",
		null,
		el("a", {href: here.below(version_id)}, el("bdi", null, name)),
		" ",
		badge(texts.attachmentStates[state], state === "verified" ? "good" : ["untrusted", "failed"].includes(state) ? "warning" : ""),
		" ",
		signers.join(", "),
		error && el("div", {class: "quiet"}, el("bdi", null, error)),
		facts.map(([key, value]) => el("div", {class: "quiet"}, texts.provenanceFields[key], el("bdi", null, value))),
	);
}

/** @param {Api.TrustReport["scan"]} scan */
function coverageNotice({partial, distributions, unmatched_packages, unreadable_files, unreadable_paths, missing_platforms}) {
	const gaps = [
		unmatched_packages && texts.unmatched(unmatched_packages, distributions.length > 0),
		unreadable_files && [texts.unreadable(unreadable_files), el("bdi", null, unreadable_paths.join(", ")),
			unreadable_files > unreadable_paths.length && ", …"],
		missing_platforms.length > 0 && [texts.missingPlatforms, el("bdi", null, missing_platforms.join(", "))],
	];
	return partial && notice("warning", texts.partial, el("ul", {class: "violations"}, gaps.map(gap => (gap ? el("li", null, gap) : null))));
}

/** The result of each platform, so that a failed scan does not hide the others. @param {Api.TrustReport["scan"]} scan */
function platformResults({images = []}) {
	return images.length > 0 && definitions(images.map(({version_id, platform, state, distinct_vulnerabilities: counts}) => [
		el("a", {href: `${version_id}?tab=vulnerabilities`}, platform),
		counts ? severityBar(counts) : state === "failed" ? badge(texts.platformFailed, "warning", "warning") : texts.platformWaiting,
	]));
}

/** @param {Api.TrustReport} trust @param {import("./core.js").Child} actions */
function scanSummary({scan, distinct_vulnerabilities: vulnerabilities}, actions) {
	const line = (/** @type {any[]} */ ...content) => el("div", {class: "tools"}, el("div", null, content), actions);
	if (scan.state === "unsupported") return notice("", texts.unsupported);
	if (scan.state === "failed")
		return [notice("warning", scan.images?.length ? texts.someFailed : texts.failed, " ", el("bdi", null, scan.error)),
			platformResults(scan), line()];
	if (scan.state !== "done" || !vulnerabilities) return [notice("", scan.state === "off" ? texts.noScanner : texts.waiting), coverageNotice(scan)];
	const counts = /** @type {Record<string, number>} */ (vulnerabilities);
	const found = Object.keys(severityNames).some(severity => counts[severity] > 0);
	const none = scan.components === 0 ? texts.noComponents : scan.stale ? texts.noneInOldData : scan.partial ? texts.noneInPart : texts.noneFound;
	return [
		scan.error !== null && notice("warning", texts.rescanFailed, " ", el("bdi", null, scan.error)),
		scan.stale && notice("warning", texts.stale),
		coverageNotice(scan),
		line(
			el("p", {class: "totals"}, found ? [severityBar(counts), texts.fixable(counts.fixable)] : none),
			el(
				"p",
				{class: "quiet"},
				scan.scanned_at && [texts.scanned, ago(scan.scanned_at)],
				scan.distributions.length > 0 && [" · ", texts.distribution, el("bdi", null, scan.distributions.join(", "))],
				scan.database_built_at && [" · ", texts.databaseBuilt, ago(scan.database_built_at)],
			),
		),
	];
}

/** The upgrades that fix the most severe findings. @param {string} path of the version */
function firstUpgrades(path) {
	const place = el("div", {class: "upgrades"});
	loadInto(place, async () => {
		/** @type {Api.ComponentUpgrade[]} */
		const upgrades = (await api(`${path}/upgrades?per_page=3`)).data;
		return upgrades.map(one => el("div", {class: "upgrade"}, el("div", null, upgradeLine(one))));
	});
	return place;
}

/** @param {Api.TrustReport} trust */
function inProgress({scan, policy, attachments, verifying}) {
	return scan.pending || verifying || [scan, policy, ...attachments].some(one => one.state === "waiting");
}

/**
 * Returns a tab's part of a report, which updates itself while a scan or a verdict is pending.
 * @param {Here} here @param {Required<Api.PackageVersion>} version the version, or its image for the selected platform
 * @param {import("./core.js").Session} state
 * @param {{tab: string, image: {id: number, name: string | null, file: string} | null, changed: (trust: Api.TrustReport) => void}} page
 *   `image` has the SBOM; its name is null if it is the version itself
 * @returns {Promise<{verdict: HTMLElement, content: HTMLElement[]}>}
 */
export async function trustReport(here, version, state, {tab, image, changed}) {
	const path = `${here.path}/versions/${version.id}`,
		role = state.read_only === null ? version.viewer.role : "none";
	/** @type {Api.TrustReport} */
	const trust = (await api(`${path}/trust`)).data,
		{scan, policy} = trust;
	if (inProgress(trust)) redrawSoon();

	/** @param {string} label @param {() => Promise<any>} work @param {Record<string, any>} [attributes] */
	const action = (label, work, attributes) => {
		const click = () => whileBusy(button, work);
		const button = el("button", {type: "button", click, ...attributes}, label);
		return button;
	};
	/** @param {{vulnerability: string} | {digest: string}} subject */
	const exceptionButton = subject =>
		action(
			"digest" in subject ? texts.exemptVersion : texts.addException,
			async () => (await import("./exception.js")).addException(here, state, subject),
			{class: "link"},
		);
	const scanAgain = async () => {
		await api(`${path}/scan`, {method: "POST"});
		showToast(texts.queued);
	};

	const excepts = role === "admin" && policy.state !== "none";
	const exempted = version.status?.some(one => one.state === "exempted" && one.digest !== null);
	const rescans = ["write", "admin"].includes(role) && ["done", "failed"].includes(scan.state);
	const sbom = scan.state === "done" && image && `/api/v3/${here.path}/versions/${image.id}/sbom`;
	const actions = [
		sbom && el("a", {class: "button", href: sbom, download: `${image.file}.cdx.json`}, icon("download"), texts.sbom(image.name)),
		rescans && action(scan.pending ? texts.queued : texts.scanAgain, scanAgain, {disabled: scan.pending}),
	];
	const facts = definitions([
		[texts.origin, trust.origin && originText(trust.origin)],
		[texts.running, tab === "overview" && trust.running?.join(", ")],
		[texts.signedBy, trust.signed_by.join(", ") || texts.noSigner],
		[texts.attachments, tab === "attachments" && trust.attachments.length > 0 && trust.attachments.map(one => attachment(one, here))],
	]);
	const scanned = scan.state !== "unsupported",
		all = scanned && el("a", {href: withParameters({tab: "vulnerabilities"})}, texts.fullReport);
	changed(trust);
	const allowed = el("div");
	if (policy.violations.some(one => one.rule !== "waiting")) loadInto(allowed, () => allowedTagLink(here, version).catch(() => null));
	const policyLink = role === "admin" && [" · ", el("a", {href: here.below("policy")}, texts.showPolicy)];
	const part = (/** @type {any} */ content) => el("div", {class: "tidy"}, content);
	/** @type {Record<string, () => HTMLElement[]>} */
	const content = {
		overview: () => [part(card(trustHeading, [scanned && scanSummary(trust, null), trust.vulnerabilities?.fixable ? firstUpgrades(path) : null, facts], all))],
		vulnerabilities: () => [
			part(scanSummary(trust, actions)),
			part(scan.state === "done" && findings(path, version.kind === "index", excepts ? vulnerability => exceptionButton({vulnerability}) : null, scan)),
		],
	};
	return {verdict: verdict(policy, here, [allowed, excepts && (!exempted || policy.state === "refused") && exceptionButton({digest: version.name}), policyLink]), content: content[tab]?.() ?? [part(facts)]};
}
