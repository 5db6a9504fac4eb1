// The English texts of site/retention_runs.js.
import {plural} from "./grammar";

export const texts = {
	title: "Cleanup runs",
	notScheduled: "No run is scheduled until you save a rule.",
	next: (/** @type {Node} */ time) => ["Next run: ", time],
	soon: "within a minute",
	runNow: "Run now",
	runTitle: "Run the saved rules now?",
	states: {queued: "Queued", running: "Running"},
	result: (/** @type {number} */ images, /** @type {number} */ packages) => images === 0 ? "Deleted nothing" :
		`Deleted ${plural(images, "image", "images")} in ${plural(packages, "package", "packages")}`,
	failures: (/** @type {number} */ n) => `${plural(n, "package", "packages")} skipped after an error`,
	restoredCount: (/** @type {number} */ n) => `${n.toLocaleString("en")} restored`,
	scheduled: "Scheduled",
	newer: "Newer runs",
	older: "Older runs",
	undo: "Undo…",
	undoTitle: "Undo this run in all packages?",
	deletedBy: (/** @type {string[]} */ rules) =>
		`Deleted by the ${rules.length === 1 ? "rule" : "rules"} ${rules.map(name => `“${name}”`).join(", ")}.`,
	willRestore: "Will be restored",
	restored: "Restored",
	withoutTags: "Restored without some tags",
	refused: "Cannot be restored",
	nothing: "Nothing to restore",
	incomplete: "Some images were not restored",
	restore: (/** @type {number} */ n) => `Restore ${plural(n, "image", "images")}`,
	tagsInUse: (/** @type {string} */ tags) => `another version now has ${tags}`,
	reasons: {
		purged: "deleted permanently",
		package_deleted: "restore its package first, then undo again",
		transferred: "its package has another owner, who can restore it",
		pushed_again: "pushed again since, and keeps the tags of that push",
		quota: "exceeds a quota; free space, then undo again",
	},
};
