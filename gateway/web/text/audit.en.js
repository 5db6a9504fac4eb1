// The English texts of site/audit.js. Chat messages and the search use those in the JSON file too.
import {words} from "./grammar";
import shared from "./audit.en.json";

export const log = {
	find: "Search the audit log",
	terms: "Search for words, or for terms such as package:acme/web, tag:1.0 and token_last_eight:3dK9x2Ab. To exclude, write -word, -actor:ada or -action:tag.",
	category: "Category",
	pushes: "Pushes",
	anyActor: "All actors",
	anyCategory: "All categories",
	anyTime: "Any time",
	today: "Today (UTC)",
	lastDays: (/** @type {number} */ n) => `Last ${n} days`,
	withPushes: "With pushes",
	withoutPushes: "Without pushes",
	categories: words({manifest: "Versions", tag: "Deleted tags", package: "Packages", org: "Members and settings", team: "Teams", repo: "Repositories", robot: "Robots", token: "Tokens", hook: "Webhooks", remote: "Caches and replication"}),
	siteCategories: words({user: "Users and sign-ins", issuer: "Identity providers", registry: "Registry settings", node: "Disks", cluster: "Storage cluster"}),
	// The labels of the fields of `data`. Other fields are labeled with their names.
	fields: words({url: "URL", fixed_tags: "Immutable tags", warn_size: "Warning size", sso_required: "SSO required", sha256: "SHA-256", hook: "Webhook", url_name: "URL name", seconds: "Duration"}),
	none: "none",
	nothingYet: "None of the entries searched so far matches. Choose Next to search older ones.",
	download: "Export all",
	downloadFound: "Export results",
	when: "Time",
	event: "Event",
	who: "Actor",
	address: "IP address",
	token: "Token",
	workflow: "Workflow",
	codespace: "Codespace",
	request: "Request ID",
	what: "Action",
	itself: shared.itself,
	unknown: "(deleted or hidden)",
	team: (/** @type {string} */ name) => shared.team.replace("{team}", () => name),
	account: (/** @type {string} */ login) => login,
	other: "performed {action}",
	nothing: "No matching entries",
	values: words(shared.values),
	// Each sentence follows the actor's name. site/audit.js explains the keys and fills in the braces.
	sentences: words(shared.sentences),
};
