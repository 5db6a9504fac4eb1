// The English texts of site/matches.js.
import {count} from "./grammar";

export const texts = {
	image: "Image",
	components: "Components",
	violation: "Violation",
	fixedIn: "Fixed in ",
	running: "Running in",
	hidden: "Hidden",
	hiddenWhy: "You can see which images are running only in packages on which you have a role.",
	searching: "Searching…",
	whoPulled: "Who pulled these images?",
	more: "Search for more",
	pending: "The registry is still checking versions against the policy, so this list may be incomplete.",
	formerName: (/** @type {string} */ name, /** @type {string | null} */ now) =>
		`${name} is a former name of ${now ?? "a package of another owner"}. The policy also applies to pulls by that name.`,
	formerNameIncomplete: "This list may omit violations under that name.",
	noViolations: "No violations",
	noViolationsYet: "No violations so far",
	noPolicy: "No violations (this account or package has no policy of its own)",
	below: "Below version",
	type: "Type, e.g. deb",
	periods: {"": "Pulled at any time or never", "1d": "Pulled within a day", "7d": "Pulled within 7 days", "30d": "Pulled within 30 days", "90d": "Pulled within 90 days"},
	onlyRunning: "Running",
	onlyTagged: "Tagged",
	onlyInUse: "In use",
	found: (/** @type {number} */ n, /** @type {number} */ running, /** @type {boolean} */ orMore, /** @type {boolean} */ hidden) =>
		`${orMore ? "At least " : ""}${count(n)} ${n === 1 ? "image" : "images"}${(hidden || orMore) && running === 0 ? "" : `, ${hidden || orMore ? "at least " : ""}${count(running)} running`}`,
	searched: (/** @type {string} */ scope, /** @type {boolean} */ filtered) => `Searched ${scope}${filtered ? ", with the filters above" : ""}.`,
	similar: "Similar names:",
	noComponent: (/** @type {string} */ name) => `No scanned image matches the exact component name “${name}”`,
	noVulnerability: (/** @type {string} */ id) => `No scanned image matches the vulnerability ${id}`,
	unscanned: (/** @type {number} */ n, /** @type {boolean} */ orMore) =>
		`${count(n)}${orMore ? " or more" : ""} ${n === 1 ? "image has" : "images have"} no complete scan, so this result may be incomplete.`,
	stale: "Some images were checked against outdated vulnerability data, so this result may be incomplete.",
	firstComponents: "The file has only the first 20 matching components of each image. Export an image's report to get all of them.",
};
