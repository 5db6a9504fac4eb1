/*
 * packhouse-credential-provider: a kubelet image credential provider that returns the pod's
 * service account token as the password for the image's registry.
 *
 * It is a program of its own, and statically linked, because it runs on nodes that have none of
 * our libraries. It opens no files or connections.
 */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PROGRAM	    "packhouse-credential-provider"
#define API_VERSION "credentialprovider.kubelet.k8s.io/v1"
constexpr int REQUEST_MAX = 1024 * 1024; /* it can include the service account's annotations */
constexpr int TIMEOUT_S = 60;

/* The kubelet copies standard error into its log. */
static int fail(const char *message)
{
	fprintf(stderr, PROGRAM ": %s\n", message);
	return 1;
}

static int respond(json_t *request)
{
	const char *version, *image, *token = "";
	json_t *response;
	int rc;

	if (json_unpack(request, "{s:s, s:s, s?s}", "apiVersion", &version, "image", &image,
			"serviceAccountToken", &token) < 0)
		return fail("standard input is not a CredentialProviderRequest");
	if (strcmp(version, API_VERSION) != 0)
		return fail("set the provider's apiVersion to " API_VERSION);
	if (*token == '\0')
		return fail("the request has no service account token; add tokenAttributes to "
			    "the provider's configuration (Kubernetes 1.34 or later)");
	/* The token belongs to one pod, so the kubelet must not cache the response. */
	response = json_pack("{s:s, s:s, s:s, s:s, s:{s%:{s:s, s:s}}}", "apiVersion",
			     API_VERSION, "kind", "CredentialProviderResponse", "cacheKeyType",
			     "Registry", "cacheDuration", "0s", "auth", image,
			     strcspn(image, "/"), "username", "kubernetes", "password", token);
	rc = json_dumpf(response, stdout, JSON_COMPACT);
	json_decref(response);
	return rc < 0 || puts("") < 0 || fflush(stdout) != 0 ? fail("cannot write the response")
							     : 0;
}

int main(int argc, char **argv)
{
	static char text[REQUEST_MAX + 1];
	json_t *request;
	size_t len;
	int status;

	if (argc > 1 && strcmp(argv[1], "--version") == 0)
		return puts(PROGRAM " " PACKHOUSE_VERSION) < 0;
	if (argc > 1 && strcmp(argv[1], "--help") == 0)
		return puts("usage: " PROGRAM " [--help] [--version]\n\n"
			    "The kubelet runs this program with a request on standard input.") <
		       0;
	if (argc > 1)
		return fail("remove args from the provider's configuration; see --help");
	alarm(TIMEOUT_S);
	len = fread(text, 1, sizeof(text), stdin);
	if (len > REQUEST_MAX)
		return fail("the request exceeds 1 MiB");
	request = json_loadb(text, len, 0, NULL);
	status = respond(request);
	json_decref(request);
	return status;
}
