// The English texts of site/capacity.js.
import {plural} from "./grammar";

export const texts = {
	title: "Storage",
	stored: "Disk space used, without replicas",
	unknown: "Unknown",
	full: "Disks full: ",
	reclaim: "Free purged data",
	reclaimNothing: "Nothing can be freed now. Deleted images must be purged first. Layers that a push has reused are kept for at least an hour.",
	reclaimWarning: (/** @type {string} */ bytes, /** @type {string} */ from, /** @type {string} */ until) =>
		`This permanently deletes ${bytes} of unused layers from the disks. Backups that began between ${from} and ${until} become incomplete, unless they have their own copy of the layers.`,
	lastBackup: (/** @type {string} */ time) => `Last backup: ${time}.`,
	reclaimStandby: (/** @type {string} */ name) => `Data that the standby of ${name} may still serve is kept.`,
	reclaimMore: "There may be more data to free. Repeat this afterward.",
	reclaimed: (/** @type {string} */ bytes) =>
		`Freeing up to ${bytes}. Make a new backup now. Disks with plenty of space may keep some of the data until they need the space. If another program has filled a disk completely, free 256 MiB there for compaction.`,
	now: "Now",
	notExpected: "Not expected",
	farAway: "In over 10 years",
	daysLeft: (/** @type {number} */ n) => `${plural(n, "day", "days")} left`,
	evicted: (/** @type {string} */ limit) => `Above ${limit}, layers are evicted to the bucket.`,
	tooFewDays: (/** @type {number} */ n) => `A forecast needs ${n} days of history.`,
	noGrowth: (/** @type {number} */ n) => `No growth in the last ${n} days.`,
	growth: (/** @type {string} */ bytes, /** @type {number} */ n) => `At ${bytes} per day, the average of the last ${n} days.`,
	capacity: "Used capacity",
	used: (/** @type {string} */ used, /** @type {string} */ all, /** @type {number} */ percent) =>
		`${used} of ${all} used. The fullest disk is ${percent}% full.`,
	replicas: "Available replicas",
	shared: "Replicas share a disk",
	all: (/** @type {number} */ n) => `Every layer has ${plural(n, "replica", "replicas")}.`,
	allOnDisks: (/** @type {number} */ n) => `Every layer on the disks has ${plural(n, "replica", "replicas")}.`,
	allButLost: (/** @type {number} */ n) => `All layers except the lost ones have ${plural(n, "replica", "replicas")}.`,
	allShort: (/** @type {string} */ left, /** @type {number} */ all) => `All layers have ${left} of ${all} replicas.`,
	someShort: (/** @type {number} */ percent, /** @type {string} */ left, /** @type {number} */ all) =>
		`About ${percent}% of the layers have ${left} of ${all} replicas.`,
	moves: (/** @type {string} */ parts) => `Rebalancing: ${parts} partition replicas left to move.`,
	movesPaused: "An operator has paused it.",
	movesBlocked: "It is blocked: ",
	largest: "Largest organizations and users",
	quota: "Quota",
	organizations: "All organizations",
	users: "All users",
};
