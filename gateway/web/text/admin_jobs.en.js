// The English texts of site/admin_jobs.js.

export const texts = {
	checks: "Consistency check",
	syncs: "Forge sync",
	jobs: "Background jobs",
	job: (/** @type {string} */ name) => name,
	why: {
		checks: "Compares the database with the replicas on all disks, and changes nothing.",
		syncs: "Updates members, teams and repositories from GitHub and the forges in keeper.forges.",
	},
	check: "Start check",
	preview: "Preview",
	sync: "Sync now",
	states: {
		queued: "Queued", running: "Running", completed: "Completed", failed: "Failed",
		ok: "OK", failing: "Failing", stalled: "Stalled", waiting: "Waiting", unknown: "Unknown",
	},
	phases: {
		daemons: "Waiting for storage daemons", repairs: "Waiting for repairs",
		database: "Checking the database", replicas: "Comparing partitions",
	},
	remaining: (/** @type {string} */ n) => `: ${n} remaining`,
	summary: (/** @type {string} */ n, /** @type {string} */ parts, /** @type {string} */ copies) =>
		`Findings: ${n}. Partitions compared: ${parts}. Replicas compared: ${copies}.`,
	finding: "Finding",
	warning: "Warning",
	/** @type {Record<string, (n: string) => string>} */
	warnings: {
		postgresql_has_no_synchronous_standby: () => "The layers are replicated, but the database is not. Back it up.",
		partition_owes_copies: n => `Partitions that are still missing replicas: ${n}`,
		leftover_access: n => `Leftover permissions to review: ${n}`,
	},
	omitted: (/** @type {string} */ n) => `Lines omitted: ${n}`,
	state: "State",
	success: "Last success",
	backlog: "Backlog",
	unreported: "Keepers that are starting are not included.",
	noKeeper: "No keeper is reporting its jobs.",
};
