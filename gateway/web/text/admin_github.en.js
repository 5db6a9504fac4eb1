// The English texts of site/admin_github.js.

export const texts = {
	/** @type {[RegExp, string][]} */
	problems: [],
	why: "With one GitHub App, members sign in with GitHub, their teams and repository roles follow it, and workflows push without a secret.",
	none: "GitHub is not connected.",
	connectTitle: "Connect to GitHub",
	next: "Continue",
	register: "Register the App on GitHub",
	install: "In the App's settings, generate a client secret and a private key, and install it on all repositories.",
	credentials: "Enter the App's credentials",
	labels: {
		organization: "Organization on GitHub",
		url: "GitHub server",
		organizations: "Organizations",
		app_id: "App ID",
		client_id: "Client ID",
		client_secret: "Client secret",
		private_key: "Private key",
		renewal_limit: "Require a new sign-in after",
		enterprise: "Enterprise with its own issuer",
	},
	/** @type {Record<string, string | undefined>} */
	hints: {
		organizations: "Separated by commas. Only their members have access, so removing one blocks its users.",
		private_key: "The contents of the .pem file.",
		renewal_limit: "A duration such as 30d. This also locks out users whom only your identity provider has disabled.",
		enterprise: "Its slug, only if the issuer URL of its GitHub Actions tokens ends with that.",
	},
	unchanged: "Unchanged",
	trustJobs: "Let all workflows of these organizations push, also from new repositories",
	addRules: "Add a rule that lets all workflows push, for each organization that has none (existing rules stay)",
	saveAgain: "Nothing was saved yet. To accept these effects, save again.",
	connect: "Test and save",
	notSaved: "The test failed, so nothing was saved.",
	registering: "Jobs register repositories of",
	nothing: "None",
	callback: "Callback URL",
	test: "Test",
	passed: (/** @type {string} */ url) =>
		`GitHub accepts the credentials, and the App is installed. Only a sign-in checks that its callback URL is ${url}.`,
	edit: "Edit",
	disconnect: "Disconnect",
	disconnectTitle: "Disconnect GitHub?",
	disconnectWhy:
		"Its users will be signed out. Their accounts, tokens and roles remain, also when they leave the organization. The rules for CI jobs that connecting added will be deleted; those that you added or changed remain.",
};
