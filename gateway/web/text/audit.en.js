// The English texts of site/audit.js.

const log = {
	find: "Search the audit log",
	terms: "Entries must match all terms. Examples: actor:ada, action:package.create, org:acme, package:acme/web, tag:1.0, created:2026-01-01..2026-01-31, token_last_eight:3dK9x2Ab",
	download: "Export all",
	downloadFound: "Export results",
	when: "Time",
	who: "Actor",
	from: "IP address / token",
	what: "Action",
	where: "Target",
	itself: "System",
	nothing: "No matching entries",
};
