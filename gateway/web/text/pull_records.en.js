// The English texts of site/pull_records.js.
import {words} from "./grammar";

export const texts = {
	client: "Pulled by",
	image: "Image",
	address: "Last address",
	first: "First request",
	last: "Last request",
	pulls: "Pulls",
	anonymous: "Anonymous",
	deleted: "Deleted account",
	deletedOwner: "Deleted owner",
	records: "Records",
	account: "Account",
	tokenEnd: "Token’s last 8 characters",
	from: "From",
	to: "To",
	totals: "Totals by account",
	accounts: (/** @type {number} */ n, /** @type {boolean} */ partial) =>
		`${partial ? "Partial totals" : "Totals"} of ${n} ${n === 1 ? "account" : "accounts"}`,
	unknownName: (/** @type {string} */ name, /** @type {string} */ account) =>
		`Nothing is known by the name ${[name, account].filter(Boolean).join(", or by ")}.`,
	needsOwner: "Only site administrators and auditors can search the whole site. Enter OWNER@DIGEST.",
	searchSite: "Deleted owners and other people’s packages are not included. Search under Administration.",
	allVersions: "A tag can move, so the list covers all versions. Enter a digest to select one.",
	hidden: "(hidden)",
	layer: "Layer or file",
	omitted: words({
		merged_tokens: "Records of several tokens never match a token. Also search by its account.",
		hidden_tokens: "Records whose token is hidden from you never match. Ask a site administrator for those.",
		hidden_accounts: "A mistyped login matches nothing. For another organization’s robot, enter the organization.",
		transferred_packages: "A package was transferred to another owner, and its records moved with it.",
	}),
	merged: "Several tokens or addresses",
	redacted: "Ask a site administrator for details",
	workflow: (/** @type {string} */ name) => `Workflow of ${name}`,
	codespace: (/** @type {string} */ name) => `Codespace of ${name}`,
	token: (/** @type {string} */ end) => `Token …${end}`,
	checks: (/** @type {string} */ n) => `Checks without a download: ${n}`,
	found: (/** @type {number} */ n, /** @type {boolean} */ orMore) =>
		`${orMore ? "At least " : ""}${n} pull ${n === 1 ? "record" : "records"}`,
	none: "No pulls were recorded",
	noneFound: "No records were found, but there may have been pulls",
	more: "Load more",
	show: "Show pulls",
	searchWhy: "Find out who pulled an owner’s packages, one package or one digest, even after it was deleted.",
	period: (/** @type {string} */ from, /** @type {string} */ to) =>
		`The records cover ${from} to ${to}. Earlier and later pulls may be missing.`,
	incomplete: "This list may be incomplete.",
	partial: "It covers only the images that the search has found so far.",
	refused: (/** @type {string} */ name) => `You are not an admin of ${name}, or it does not exist.`,
	unknownDigest: (/** @type {string} */ name) =>
		`${name || "The registry"} has no version or record with this digest. ` +
		"The digest is wrong, was purged, or belongs to another package.",
	gap: (/** @type {string} */ from, /** @type {string} */ to, /** @type {string} */ why) =>
		`${from} to ${to}: ${why}.`,
	gaps: words({
		disabled: "recording was turned off",
		gateway_lost: "a gateway was killed or lost its database connection",
		old_gateway: "a gateway of an earlier release was running",
		outage: "the database, the keeper or a second site was unavailable",
		overflow: "an account, or anonymous clients, exceeded the limit on records",
		restore: "the database was restored or failed over",
	}),
};
