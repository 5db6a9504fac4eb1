// The English texts of site/changes.js.
import {count, words} from "./grammar";

export const texts = {
	/** @param {string} verdict @param {string} name @param {string} fixed @param {string} introduced */
	verdict: (verdict, name, fixed, introduced) =>
		words({
			better: `${name} fixes ${fixed} and introduces none.`,
			same: `${name} fixes no known vulnerability and introduces none.`,
			mixed: `${name} fixes ${fixed} and introduces ${introduced}.`,
			worse: `${name} introduces ${introduced}.`,
			incomplete: `The comparison is incomplete, so ${name} may have new vulnerabilities.`,
			unknown: "Vulnerabilities and components could not be compared.",
		})[verdict],
	refused: (/** @type {string} */ name) => `The pull policy refuses pulls of ${name}.`,
	/** @param {number} introduced @param {number} fixed @param {boolean} incomplete */
	summary: (introduced, fixed, incomplete) =>
		`${count(introduced)} new, ${incomplete ? "incomplete" : `${count(fixed)} fixed`}`,
	changed: (/** @type {number} */ n) => `${count(n)} changed`,
	notCompared: "What limits this comparison:",
	gaps: words({
		waiting: " has not been scanned yet.",
		failed: " could not be scanned.",
		off: " was not scanned, because no scanner is registered.",
		unsupported: " is not an image.",
		partial: " was only partly scanned.",
		stale: " was checked with outdated vulnerability data.",
		no_components: " has no component that the scanner recognizes.",
		older_database: " was checked with older vulnerability data than the other version.",
		platforms: " has platforms that the other version lacks: ",
		hidden: " has a report that only members may read.",
	}),
	kinds: words({introduced: "Vulnerabilities introduced", fixed: "Vulnerabilities fixed", remaining: "Vulnerabilities in both"}),
	notReported: "No longer reported",
	onlyOn: (/** @type {string} */ platforms) => `Only on ${platforms}`,
	severity: "Severity",
	vulnerability: "Vulnerability",
	component: "Component",
	components: "Components changed",
	version: "Version",
	change: "Change",
	changes: words({added: "Added", removed: "Removed", changed: "Changed", same: "Unchanged"}),
	noDifferences: "No differences.",
	showMore: (/** @type {string} */ n) => `Show more (${n})`,
	files: "Files",
	path: "Path",
	filter: "Filter by path",
	types: words({file: "file", directory: "directory", symlink: "symbolic link", hardlink: "hard link", special: "special file"}),
	/** @param {string} added @param {string} removed @param {string} changed */
	fileCounts: (added, removed, changed) => `${added} added, ${removed} removed, ${changed} changed`,
	sameFiles: "All files have the same content, permissions and owner.",
	firstFiles: (/** @type {string} */ n) => `Only the first ${n} files are listed and searched.`,
	compareFiles: "Compare files",
	large: (/** @type {string} */ bytes) => `To compare the files, the registry must read ${bytes} of layers.`,
	reading: "Reading the layers of both versions…",
	canceled: "The files were not compared.",
	filesFailed: (/** @type {string} */ why) => `The files could not be compared. ${why}`,
	described: (/** @type {number} */ n, /** @type {string} */ severities) =>
		`${count(n)} known ${n === 1 ? "vulnerability" : "vulnerabilities"} (${severities})`,
	noListedFile: "No listed file matches.",
};
