// The English texts of site/ci.js.
const texts = {
	title: "Set up CI",
	why: "Jobs log in with their platform's OIDC token, so you do not have to store a secret.",
	platform: "Platform",
	issuer: "Issuer URL",
	issuerWhy: "Change this only for a self-hosted server: https://HOST/_services/token for GitHub, or https://HOST for GitLab.",
	source: "Repository on the platform",
	sourceWhy: "For example, acme/web. Enter acme/* for all repositories of acme.",
	id: "Numeric ID of the repository's owner",
	branchRule: "Use letters, digits, underscores, periods, hyphens and slashes.",
	idRule: "Enter the numeric ID, not the name.",
	idWhy: {
		github: "The id field at https://api.github.com/users/OWNER. Checking the ID prevents access by anyone who later registers the same name.",
		gitlab: "The ID of the group that contains the project. Checking the ID prevents access by anyone who later registers the same name.",
	},
	target: "Repository in this registry",
	targetWhy: "OWNER/NAME. Leave empty if the name is the same as on the platform.",
	branch: "Branch that can push",
	branchWhy: "Jobs on this branch and on tags that begin with v can push. All other jobs can only pull.",
	done: (/** @type {string} */ platform) => `${platform} is set up`,
	disabled: "This identity provider is disabled. Jobs cannot log in until you enable it.",
	register: (/** @type {string} */ repository) =>
		`In this registry, a job acts on behalf of the repository ${repository}. The job can log in only if that repository is registered on the owner's Repositories tab. The job can create packages, and can use existing packages that list the repository under “Manage Actions access”.`,
	copyFiles: "Copy the directory deploy/ci from Packhouse's source code into your repository, and add this file:",
	copy: "Copy workflow",
};
