// The English texts of site/retention_preview.js.
import {plural} from "./grammar";

export const texts = {
	nextRun: "Now:",
	afterAge: (/** @type {string} */ age) => `Once images pass the minimum age (${age}):`,
	inDays: (/** @type {number} */ n) => `In ${n} days:`,
	keptImages: "Images that would be kept",
	goes: (/** @type {number} */ n, /** @type {string} */ bytes) =>
		`${plural(n, "image", "images")} would be deleted, freeing up to ${bytes} after the restore window.`,
	andMore: "The preview stopped after one minute, so these results are incomplete.",
	keptMatches: (/** @type {string[]} */ reasons) => `Matching images that are kept: ${reasons.join(", ")}.`,
	/** @type {Record<string, string>} # is the number of images. */
	keptBecause: {
		held: "# held or recently restored",
		fixed_tag: "# with an immutable tag",
		protected: "# with a protected tag",
		minimum_age: "# younger than the minimum age",
		popular: "# public and pulled often",
		too_many: "# with too many related versions to check",
		part: "# part of another image",
		last_tagged: "# as the last tagged version of a package",
		newest: "# among the newest",
		order_unknown: "# whose push order is unknown",
		pushed_within: "# pushed recently",
		recently_pulled: "# pulled within the minimum age",
		paused: "# while deletion is paused",
		pulled_within: "# used recently",
	},
	notShown: (/** @type {string} */ n) => `Images not shown: ${n}`,
	image: "Image",
	why: "Result",
	letGo: (/** @type {string} */ rule) => `Would be deleted by “${rule}”`,
	/** @type {Record<string, (rule: string, tag: string) => string>} */
	reasons: {
		held: () => "Kept: held by a cluster or a block, or recently restored",
		fixed_tag: (_, tag) => `Kept: ${tag} is immutable`,
		protected: (_, tag) => `Kept: ${tag} is protected`,
		minimum_age: () => "Kept: younger than the minimum age",
		popular: () => "Kept: public and pulled often",
		too_many: () => "Kept: too many related versions to determine when it was last used",
		part: () => "Kept: part of another image",
		last_tagged: () => "Kept: last tagged version of the package",
		no_rule: (_, tag) => (tag ? `Kept: no rule matches ${tag}` : "Kept: no rule matches"),
		newest: rule => `Kept by “${rule}”: among the newest`,
		order_unknown: rule => `Kept by “${rule}”: push order unknown after a copy or a clock change`,
		pushed_within: rule => `Kept by “${rule}”: pushed recently`,
		recently_pulled: () => "Kept: pulled within the minimum age",
		paused: rule => `Kept while “${rule}” is paused`,
		pulled_within: rule => `Kept by “${rule}”: used recently`,
	},
};
