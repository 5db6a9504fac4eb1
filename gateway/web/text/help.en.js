// The English texts of site/help.js. They may contain `code` and [label](URL) markup.

export const help = {
	title: "Help",
	onThisPage: "On this page",

	privateCa: "Self-signed certificate or private CA? Do this first",
	privateCaHow:
		"Get the CA certificate from a site admin (deploy/up writes it to var/tls/ca.crt), and save it as ca.crt. " +
		"On Linux, then run:",
	loginCa: "On other systems, add it to the system's trusted certificates. packhouse login takes --ca ca.crt.",
	logIn: "Log in",
	logInScript: "In a script, with the token in the variable `TOKEN`:",

	push: "Push",
	pushHow:
		"An image name starts with the address of this registry and the owner, which is your username or an organization. The first push creates the package.",
	pushWho:
		"A new package is private unless its organization has set a different default. Initially, only you and the organization's owners can pull it.",
	multiPlatform: "Push a multi-platform image",
	multiPlatformBuild: "Run this in a directory that has a Dockerfile. Clients then pull the image for their own platform.",
	multiPlatformCopy: "Replace `SOURCE` with the image to copy. Without `--all`, skopeo copies only one platform.",

	pull: "Pull",

	topics: [
		["start", "First steps", "[Quick start](/docs/quick-start.md), [going to production](/docs/production.md), [moving from ghcr.io](/docs/moving-from-ghcr.md) [or Harbor](/docs/moving-from-harbor.md)"],
		["labels", "Describe an image", "[Labels and annotations](/docs/packages.md#labels-and-annotations)"],
		["link", "Share a package", "[Roles](/docs/access.md), [linked repositories](/docs/access.md#linked-repositories)"],
		["workflows", "Push from CI", "[GitHub Actions, GitLab CI and others](/docs/ci-authentication.md)"],
		["kubernetes", "Kubernetes", "[Private images](/docs/ci-authentication.md#kubernetes-pulls-without-secrets)"],
		["rules", "Refused pushes and pulls", "[Quotas](/docs/quotas.md), [pull policies](/docs/pull-policies.md)"],
		["client", "Command line", "[The packhouse command](/docs/command-line.md)"],
		["api", "REST API", "[Reference](/docs/api/README.md), [OpenAPI description](/api/v3/openapi.json)"],
	],

	limits: "Limits",
	layer: "Maximum layer size",
	manifest: "Maximum manifest size",
	requests: "Authenticated requests per account",
	requestsWithoutAccount: "Anonymous requests per IP address",
	packagesAndTags: "Packages, versions, tags",
	anyNumber: "Unlimited",
	perMinute: (/** @type {string} */ rate) => `${rate} per minute`,

	errors: "Errors",
	errorsHow: "Common client errors and their solutions follow. [Troubleshooting](/docs/troubleshooting.md) lists more.",
	errorList: /** @type {[string, string][]} */ ([
		["authentication required", "[Log in](#log-in) with a token. Your account password does not work here."],
		[
			"the token provided has expired",
			"[Create a new token](/settings/tokens/new) and log in again. Do the same if the token `was revoked`.",
		],
		[
			"requested access to the resource is denied",
			"The package does not exist, or you do not have access to it. The registry reveals which only to those who may create packages for that owner. An admin of the package can give you access.",
		],
		[
			"you need the write role on the package",
			"You can pull this package but not push to it. Ask an admin of the package for the write role.",
		],
		[
			"does not have the scope write:packages",
			"The token cannot push. [Create a token that can](/settings/tokens/new?scopes=write:packages).",
		],
		["the token provided is limited to other packages", "Create a token that has access to this package."],
		["image names must have the form OWNER/NAME", "The image name has no owner. The error message shows the full name to use."],
		[
			"no user or organization named",
			"The first component of the image name must be a user or organization in this registry.",
		],
		[
			"manifest unknown",
			"The tag or digest does not exist. If it was deleted recently, you can restore it from the package's deleted versions.",
		],
		["name unknown", "The package does not exist, or you do not have access to it."],
		[
			"manifest references a manifest or blob unknown to registry",
			"Part of the image is missing from the registry. Push the image again.",
		],
		["a blob must not exceed", "The layer exceeds the [size limit](#limits)."],
		["too many requests", "You have reached a [rate limit](#limits). Wait, then try again."],
		["the registry is read-only", "You can pull, but you cannot push until read-only mode is turned off. The error message gives the reason."],
		[
			"no space left on device",
			"The registry's disks are full. Pulls still work. The operator must free space or add disks.",
		],
		[
			"server gave HTTP response to HTTPS client",
			"This registry is served over plain HTTP. Select your client at the top of this page: [its commands](#log-in) include the required option or setting.",
		],
		[
			"certificate signed by unknown authority",
			"Your machine does not trust the certificate authority (CA) that signed the registry's certificate. [Install the CA certificate](#log-in).",
		],
	]),
	api: "REST API status codes",
	statusList: /** @type {[string, string][]} */ ([
		["301", "The resource was renamed. The `Location` header contains its new URL."],
		["307", "The resource that you tried to change was renamed. Repeat the request at the URL in the `Location` header."],
		["400", "The request is malformed. The error message identifies the problem."],
		["401", "Send `Authorization: Bearer TOKEN` with a valid [token](/settings/tokens)."],
		[
			"403",
			"Your account or token lacks permission. The error message names the required role or scope.",
		],
		["404", "The resource does not exist, or you do not have access to it."],
		["405", "The resource does not support this method, or it cannot be deleted because another resource depends on it."],
		["409", "The request conflicts with the current state, for example because a name is taken. See the error message."],
		["412", "The resource has changed since you read it. Fetch it again, then retry."],
		["413", "The request body exceeds the [size limit](#limits)."],
		["422", "Validation failed. The `errors` array names each invalid field and describes the expected value."],
		["429", "Too many requests. The `Retry-After` header gives the number of seconds to wait."],
		["503", "The registry is temporarily unavailable. The error message gives the reason. Try again later."],
	]),
};
