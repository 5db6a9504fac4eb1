// The English texts of site/ci.js.
export const texts = {
	title: "Set up CI",
	why: "Jobs log in with their platform's OIDC token, so you do not have to store a secret.",
	platform: "Platform",
	issuer: "Issuer URL",
	issuerWhy: "Change this only for a self-hosted server: https://HOST/_services/token for GitHub, or https://HOST for GitLab.",
	source: "Repository on the platform",
	sourceWhy: "For example, acme/web, in the same case as on the platform and without .git. Enter acme/* for all repositories of acme.",
	id: "Numeric ID of the repository's owner",
	branchRule: "Enter a branch name, such as main or release/1.0, not a tag or a pattern.",
	idRule: "Enter the numeric ID, not the name.",
	idWhy: {
		github: "The id field at https://api.github.com/users/OWNER. Checking the ID prevents access by anyone who later registers the same name.",
		gitlab: "The ID of the group that contains the project. Checking the ID prevents access by anyone who later registers the same name.",
	},
	target: "Repository in this registry",
	targetWhy: "OWNER/NAME. Leave empty if the name is the same as on the platform.",
	branch: "Branch that can push",
	branchWhy: "Jobs on this branch and on tags that begin with v can push. All other jobs can only pull. This replaces the earlier rules for the same name or pattern.",
	replaced: (/** @type {number} */ n) => (n === 1 ? "1 earlier rule was replaced." : `${n} earlier rules were replaced.`),
	narrower: (/** @type {string} */ names) =>
		`The earlier rules for ${names} still apply, and take precedence. To change them, repeat this setup with that name.`,
	hides: (/** @type {number} */ rule) =>
		`Rule ${rule} of this identity provider no longer applies, because the new rules come first. Move it up or delete it.`,
	stillPushes: (/** @type {number} */ rule, /** @type {string} */ audience) =>
		`Rule ${rule} for the audience ${audience} may still let other jobs push. Check the owner ID and the case of the repository's name, or edit that rule.`,
	register: "Register each new repository at its first job",
	names: "Repositories to register",
	namesWhy: "Names without the owner, such as web, api. You can then grant them access to existing packages.",
	noOwner: (/** @type {string} */ owner) =>
		`This registry has no organization or user named ${owner}. Create it first, or enter a repository of another owner here.`,
	finish: (/** @type {string} */ platform) => `Finish setting up ${platform}`,
	disabled: "This identity provider is disabled. Jobs cannot log in until you enable it.",
	suspended: (/** @type {string} */ owner) => `${owner} is suspended, so its jobs cannot log in.`,
	ownersOnly: (/** @type {string} */ owner, /** @type {string} */ names) =>
		`Jobs cannot create ${names}, because Package creation in ${owner} is set to “Owners only”. An owner can push the first version and repeat this setup to grant write access, or let members and jobs create packages:`,
	moved: (/** @type {string} */ name, /** @type {string} */ current) =>
		`The package ${name} has moved to ${current}, and its former name rejects pushes. Use the new name in the file below.`,
	exists: (/** @type {string} */ repository, /** @type {string} */ name) =>
		`The package ${name} already exists, and the jobs of ${repository} cannot push to it.`,
	grant: "Grant write access",
	granted: (/** @type {string} */ repository, /** @type {string} */ name) => `The jobs of ${repository} can now push to ${name}.`,
	askOwner: (/** @type {string} */ owner, /** @type {string} */ repository) =>
		`The rules are saved, but your account could not check whether the jobs of ${repository} can push. If they cannot, someone who manages ${owner} must run:`,
	registerPage: (/** @type {boolean} */ organization) =>
		`They can also select Register repository under ${organization ? "the organization's" : "Settings >"} Repositories.`,
	renamed: (/** @type {string} */ name, /** @type {string} */ current) =>
		`The package ${name} was renamed to ${current}, so the file below pushes to that name.`,
	others: (/** @type {string} */ owner) =>
		`The same file works in each repository. To add another one, repeat this setup or run “packhouse repo add ${owner}/NAME”.`,
	automatic: (/** @type {string} */ owner) =>
		`The same file works in each repository of ${owner}. To push to an existing package, a repository needs a role on it.`,
	addFile: (/** @type {string} */ url) =>
		`Add this file to a repository that has a Dockerfile. The runner must be able to reach ${url}, and Docker must trust that address.`,
	copy: "Copy workflow",
};
