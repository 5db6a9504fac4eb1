// The English texts of site/versions.js.
import {words} from "./grammar";

export const texts = {
	compare: "Compare",
	compareSelected: "Compare selected",
	selected: (/** @type {string} */ number) => `${number} selected`,
	views: "Version filters",
	attachedTo: (/** @type {string} */ name) => `attached to ${name}`,
	orders: words({
		created: "Recently pushed", oldest: "Oldest first", version: "Highest version", size: "Largest",
		severity: "Most vulnerable", downloads: "Most pulled", last_downloaded: "Recently pulled",
	}),
	held: "Waiting for a hold to end",
	heldWhy: "A cluster runs this image. It can be pulled until the hold ends, and is then deleted.",
	deleteNow: "Delete now…",
	runs: "Recent deletions",
	automatic: "Automatic cleanup",
	rule: (/** @type {string} */ name) => `Rule “${name}”`,
	undoEverywhere: "Undo in all packages",
	runOf: (/** @type {string} */ number) => `${number} ${number === "1" ? "version" : "versions"}`,
	imagesOf: (/** @type {string} */ number) => `${number} ${number === "1" ? "image" : "images"}`,
	undo: "Undo…",
	purgeRun: "Purge…",
	restoreAll: "Restore all…",
	purgeAll: "Purge all…",
	restoreSelected: "Restore selected…",
	purgeSelected: "Purge selected…",
	withParts: "Platform images and signatures are restored and purged with their image.",
	totalSize: "Total size",
	noneOnPage: "No match on this page, but there are other pages",
	noneDeleted: (/** @type {string} */ text) => `No deleted image matches “${text}”`,
};
