/* Lists pods from a file, or through the Kubernetes API with the pod's service account. */
#include "deploy/client/commands/pods.h"

#include <string.h>

#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "proto/http/transfer.h"

#define SERVICE_ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"
constexpr int PAGE_SIZE = 100;
constexpr long PAGE_BYTES_MAX = 64L << 20;
constexpr long TIMEOUT_S = 60L;

/* The API has its own CA and token, and is never reached through a proxy. */
static CURL *connect_to_api(void)
{
	CURL *api = curl_easy_init();

	if (api == NULL)
		fail("cannot initialize libcurl");
	curl_easy_setopt(api, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
	curl_easy_setopt(api, CURLOPT_XOAUTH2_BEARER, read_secret(SERVICE_ACCOUNT "token", ""));
	curl_easy_setopt(api, CURLOPT_CAINFO, SERVICE_ACCOUNT "ca.crt");
	curl_easy_setopt(api, CURLOPT_CAPATH, NULL);
	curl_easy_setopt(api, CURLOPT_NOPROXY, "*");
	curl_easy_setopt(api, CURLOPT_TIMEOUT, TIMEOUT_S);
	return api;
}

static const char *api_origin(void)
{
	const char *host = environment("KUBERNETES_SERVICE_HOST");

	if (host == NULL)
		fail("outside a pod, pass `kubectl get pods -A -o json` to --pods -");
	return format("https://%s:%s", strchr(host, ':') != NULL ? format("[%s]", host) : host,
		      or_else(environment("KUBERNETES_SERVICE_PORT"), "443"));
}

/* Returns a new reference. */
static json_t *fetch_page(CURL *api, const char *url)
{
	struct arena *a = arena_new();
	struct transfer_result t = transfer_run(
		a, api, &(struct transfer_request){.url = url, .response_max = PAGE_BYTES_MAX});
	json_t *page = json_loadb(t.body.data, t.body.len, JSON_ALLOW_NUL, NULL);

	arena_free(a);
	if (t.code != CURLE_OK)
		fail("cannot list the pods: %s", curl_easy_strerror(t.code));
	if (t.status != 200)
		fail("cannot list the pods: %s (%ld)", text_at(owned(page), "message"),
		     t.status);
	return page;
}

/* Returns a new reference. */
static json_t *load_file(const char *file)
{
	json_error_t error;
	json_t *list = equal(file, "-") ? json_loadf(stdin, JSON_ALLOW_NUL, &error)
					: json_load_file(file, JSON_ALLOW_NUL, &error);

	if (list == NULL)
		fail("cannot read the pod list in %s: %s", file, error.text);
	return list;
}

void pods_read(const char *file, void (*visit)(const json_t *pod, json_t *context),
	       json_t *context)
{
	const char *origin = file == NULL ? api_origin() : NULL, *next = "";
	CURL *api = file == NULL ? connect_to_api() : NULL;
	size_t pages = 0, pods = 0, i;

	do {
		json_t *pod,
			*page = file != NULL
					? load_file(file)
					: fetch_page(
						  api,
						  format("%s/api/v1/pods?limit=%d&continue=%s",
							 origin, PAGE_SIZE, encoded(next)));
		bool is_list = json_is_array(member(page, "items"));

		json_array_foreach(member(page, "items"), i, pod) {
			pods += json_is_array(member(pod, "spec.containers"));
			visit(pod, context);
		}
		next = format("%s", text_at(page, "metadata.continue"));
		json_decref(page);
		if (!is_list || (file != NULL && *next != '\0'))
			fail("the input is not a complete list of pods; no hold was changed");
		count_page(&pages);
	} while (*next != '\0');
	curl_easy_cleanup(api);
	if (pods == 0)
		fail("the list contains no pods; no hold was changed");
}
