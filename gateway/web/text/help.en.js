// The English texts of site/help.js. They may contain `code` and [label](URL) markup.

const help = {
	title: "Help",
	onThisPage: "On this page",
	saysHello: "Prints a greeting",

	logIn: "Log in",
	logInHow:
		"Use a token as the password for `docker login`. Your account password does not work there. [Create a token](/settings/tokens/new?scopes=write:packages&description=docker), then log in:",
	logInScript: "In a script, with the token in the variable `TOKEN`:",
	plainHttp:
		"This registry is served over plain HTTP. To use it from another machine, add the following to `/etc/docker/daemon.json` on that machine and restart Docker:",

	push: "Push",
	pushHow:
		"An image name starts with the address of this registry and the owner, which is your username or an organization. The first push creates the package.",
	pushWho:
		"A new package is private unless its organization has set a different default. Initially, only you and the organization's owners can pull it.",

	pull: "Pull by tag or digest",
	pullByTag: "A tag can be moved to a newer image:",
	pullByDigest:
		"A digest always identifies the same image. It is shown on the version page. After a push or pull, Docker can print the full reference:",
	pullDigestFor: "Use that reference with `docker pull`, or after `FROM` in a Dockerfile.",

	labels: "Describe an image",
	labelsHow: "The package page shows metadata from the labels of the image tagged `latest`. Without that tag, it uses the tag with the highest release number (such as `1.2.3`), or else the newest tag. Set the labels in your Dockerfile:",
	labelList: /** @type {[string, string][]} */ ([
		["org.opencontainers.image.description", "A plain-text description of up to 512 characters"],
		["org.opencontainers.image.licenses", "The license, such as `Apache-2.0`, in up to 256 characters"],
		["org.opencontainers.image.source", "The URL of the source code, used to [link a repository](#link)"],
	]),
	labelLimits:
		"The version page shows up to 128 labels, with up to 1,024 characters each and 16 KiB in total. Longer labels are truncated. A label never causes a push to fail.",

	platforms: "Multi-platform images",
	platformsHow:
		"A multi-platform image is an index, which has annotations instead of labels. If the index has no annotations, the registry uses the label values that all its images have in common.",

	link: "Link a source repository",
	linkHow:
		"Push an image with the label `org.opencontainers.image.source` set to the URL of a repository. The repository must be registered with this registry, and you need write access to it. You can also link a repository in the package settings.",
	linkWhat:
		"A linked package shows its source repository and that repository's README. The repository's workflows can push to the package, and the package can inherit access from the repository.",

	workflows: "CI workflows",
	workflowsHow:
		"[Create a token](/settings/tokens/new?scopes=write:packages&description=workflow) that can push only to this package, and store it as the secret `REGISTRY_TOKEN`. For GitHub Actions:",
	workflowsWithoutSecret:
		"To avoid a stored secret, a job with `permissions: {id-token: write}` can exchange its OIDC token for a short-lived registry token. A site admin must first add the identity provider, with the audience used below:",

	limits: "Limits",
	layer: "Maximum layer size",
	manifest: "Maximum manifest size",
	requests: "Authenticated requests per account",
	requestsWithoutAccount: "Anonymous requests per IP address",
	packagesAndTags: "Packages, versions, tags",
	anyNumber: "Unlimited",
	perMinute: (/** @type {string} */ rate) => `${rate} per minute`,

	errors: "Errors",
	errorsHow: "Common client errors and their solutions:",
	errorList: /** @type {[string, string][]} */ ([
		["authentication required", "[Log in](#log-in) with a token. Your account password does not work here."],
		[
			"the token provided has expired",
			"[Create a new token](/settings/tokens/new) and log in again. Do the same if the token `was revoked`.",
		],
		[
			"requested access to the resource is denied",
			"The package does not exist, or you do not have access to it. The registry does not reveal which. An admin of the package can give you access.",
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
			"This registry is served over plain HTTP. See [Log in](#log-in).",
		],
		[
			"certificate signed by unknown authority",
			"Your machine does not trust the certificate authority (CA) that signed the registry's certificate. Ask the operator for the CA certificate.",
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
