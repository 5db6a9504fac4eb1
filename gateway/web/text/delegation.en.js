// The English texts of site/delegation.js.
export const texts = {
	about: "These items act on behalf of the account that created them. Most stop working if that account loses access (status “Disabled”). The exceptions are robot tokens, holds, group mappings, and aliases of renamed packages, which keep working and pass to the owners of the namespace (status “Inherited”). So do workflow tokens, webhooks and remotes if the creator’s sign-in has only grown too old.",
	creator: "Creator",
	creatorLogin: "Filter by creator",
	state: "Status",
	anyState: "Any status",
	states: {active: "Active", disabled: "Disabled", inherited: "Inherited"},
	expires: "Expires",
	kinds: {
		workflow_token: "Workflow token",
		codespace_token: "Codespace token",
		robot_token: "Robot token",
		issuer_rule: "Issuer rule",
		personal_token: "Personal token",
		invitation: "Invitation",
		password_link: "Password link",
		webhook: "Webhook",
		alias: "Alias",
		group_mapping: "Group mapping",
		hold: "Hold",
		remote: "Remote",
	},
	/** @type {Record<string, string>} */
	remoteModes: {cache: "Caches images of that registry", pull: "Pulls images from that registry", push: "Pushes images to that registry"},
	allPackages: "all packages",
	none: "No delegations found",
	actions: {"take-over": "Take over", revoke: "Revoke"},
	confirm: {
		"take-over": (/** @type {number} */ n) => `Take over ${n} ${n === 1 ? "delegation" : "delegations"}?`,
		revoke: (/** @type {number} */ n) => `Revoke ${n} ${n === 1 ? "delegation" : "delegations"}?`,
	},
	effect: {
		"take-over": "You become the creator, and disabled items work again. The previous creator may still know the tokens, and may still control a webhook's server or an alias's target package. A remote may lose its access to private networks, which a site admin can restore.",
		revoke: "Tokens, webhooks, replication rules, links and aliases stop working permanently. A cache becomes inactive, and its stored credentials are deleted. Retention rules may delete images that were held.",
	},
};
