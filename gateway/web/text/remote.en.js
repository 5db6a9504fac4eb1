// The English texts of site/remote.js.
import {plural, words} from "./grammar";

export const texts = {
	registry: "Registry",
	owner: "Owner",
	mode: "Type",
	status: "Status",
	lastSuccess: "Last success",
	modes: words({cache: "Cache", pull: "Pull rule", push: "Push rule"}),
	states: words({ok: "OK", unreachable: "Unreachable", unauthorized: "Login rejected", limited: "Rate limited", refused: "Address not allowed"}),
	allPackages: "All packages",
	disabled: "Disabled",
	inactive: "Inactive",
	quotaFull: "Quota full",
	unused: "Not used yet",
	failing: (/** @type {number} */ n) => `${plural(n, "package", "packages")} failing`,
	conflicts: (/** @type {number} */ n) => plural(n, "conflict", "conflicts"),
};
