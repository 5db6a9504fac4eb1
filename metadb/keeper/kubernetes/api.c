/*
 * A minimal Kubernetes API client. One libcurl handle keeps the connection open between
 * requests.
 */
#include "metadb/keeper/kubernetes/api.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/curl_trust.h"
#include "proto/json/json_arena.h"

#define SERVICE_ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"
#define TIMEOUT_SECONDS 10L
#define RESPONSE_MAX	((size_t)32 * 1024 * 1024)
#define LINE_MAX_BYTES	16384 /* of a token */

struct kubernetes {
	CURL *curl;
	char *response;
	size_t len;
	char error[400];
};

static int fail(struct kubernetes *k, const char *subject, const char *reason)
{
	snprintf(k->error, sizeof(k->error), "%s: %s", subject, reason);
	return ERR_UNAVAILABLE;
}

static size_t on_data(char *data, size_t size, size_t count, void *arg)
{
	struct kubernetes *k = arg;
	size_t len = size * count;

	if (len > RESPONSE_MAX - k->len)
		return 0;
	k->response = xrealloc(k->response, k->len + len + 1);
	memcpy(k->response + k->len, data, len);
	k->len += len;
	return len;
}

struct kubernetes *kubernetes_open(void)
{
	struct kubernetes *k = xcalloc(1, sizeof(*k));

	if (curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK)
		k->curl = curl_easy_init();
	if (k->curl == NULL)
		fatal("cannot initialize libcurl");
	curl_easy_setopt(k->curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(k->curl, CURLOPT_PROXY, ""); /* HTTPS_PROXY is for other servers */
	curl_easy_setopt(k->curl, CURLOPT_TIMEOUT, TIMEOUT_SECONDS);
	curl_easy_setopt(k->curl, CURLOPT_USERAGENT, "packhouse-metadb/" PACKHOUSE_VERSION);
	curl_easy_setopt(k->curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
	curl_easy_setopt(k->curl, CURLOPT_WRITEFUNCTION, on_data);
	curl_easy_setopt(k->curl, CURLOPT_WRITEDATA, k);
	return k;
}

void kubernetes_close(struct kubernetes *k)
{
	curl_easy_cleanup(k->curl);
	curl_global_cleanup();
	free(k->response);
	free(k);
}

const char *kubernetes_error(const struct kubernetes *k)
{
	return k->error;
}

/* NULL on failure. */
static const char *read_line(struct kubernetes *k, struct arena *a, const char *path)
{
	char *line = arena_alloc(a, LINE_MAX_BYTES);
	FILE *file = fopen(path, "re");

	if (file == NULL) {
		fail(k, path, err_text(-errno));
		return NULL;
	}
	if (fgets(line, LINE_MAX_BYTES, file) != NULL)
		line[strcspn(line, "\r\n")] = '\0';
	fclose(file);
	return line;
}

static const char *escape(struct kubernetes *k, struct arena *a, const char *text)
{
	char *escaped = curl_easy_escape(k->curl, text, 0);

	if (escaped == NULL)
		fatal("out of memory");
	arena_defer(a, curl_free, escaped);
	return escaped;
}

/* The credentials are read for each request, because Kubernetes rotates them. */
static int prepare(struct kubernetes *k, struct arena *a, const char *group, const char *path)
{
	const char *host = getenv("KUBERNETES_SERVICE_HOST");
	const char *port = getenv("KUBERNETES_SERVICE_PORT");
	const char *namespace, *token, *why;

	if (host == NULL || port == NULL)
		return fail(k, "KUBERNETES_SERVICE_HOST is not set",
			    "keeper.storage_pods works only in a Kubernetes pod");
	namespace = read_line(k, a, SERVICE_ACCOUNT "namespace");
	token = read_line(k, a, SERVICE_ACCOUNT "token");
	if (namespace == NULL || token == NULL)
		return ERR_UNAVAILABLE;
	if (curl_trust_only(a, k->curl, SERVICE_ACCOUNT "ca.crt", &why) < 0)
		return fail(k, SERVICE_ACCOUNT "ca.crt", why);
	if (strchr(host, ':') != NULL)
		host = arena_printf(a, "[%s]", host);
	curl_easy_setopt(k->curl, CURLOPT_XOAUTH2_BEARER, token);
	curl_easy_setopt(k->curl, CURLOPT_URL,
			 arena_printf(a, "https://%s:%s/%s/namespaces/%s/%s", host, port, group,
				      namespace, path));
	return 0;
}

/* Sends GET, or DELETE if there are `options`. Returns the status or an error. */
static int request(struct kubernetes *k, struct arena *a, const char *group, const char *path,
		   const char *options, json_t **response)
{
	static char content_type[] = "Content-Type: application/json";
	static struct curl_slist headers = {.data = content_type};
	int rc = prepare(k, a, group, path);
	const char *message;
	long status = 0;
	CURLcode code;

	if (rc < 0)
		return rc;
	k->len = 0;
	curl_easy_setopt(k->curl, CURLOPT_HTTPHEADER, &headers);
	curl_easy_setopt(k->curl, CURLOPT_CUSTOMREQUEST, options != NULL ? "DELETE" : "GET");
	if (options != NULL)
		curl_easy_setopt(k->curl, CURLOPT_COPYPOSTFIELDS, options);
	else
		curl_easy_setopt(k->curl, CURLOPT_HTTPGET, 1L);
	code = curl_easy_perform(k->curl);
	if (code != CURLE_OK)
		return fail(k, "cannot reach the Kubernetes API", curl_easy_strerror(code));
	curl_easy_getinfo(k->curl, CURLINFO_RESPONSE_CODE, &status);
	*response = json_loadb(k->response, k->len, 0, NULL);
	arena_own_json(a, *response);
	message = json_string_value(json_object_get(*response, "message"));
	/* For the callers that treat this response as a failure. */
	fail(k, arena_printf(a, "the Kubernetes API responded with status %ld", status),
	     message != NULL ? message : "unexpected response");
	return (int)status;
}

int kubernetes_list(struct kubernetes *k, struct arena *a, const char *group,
		    const char *resource, const char *selector, json_t **items)
{
	const char *path =
		arena_printf(a, "%s?labelSelector=%s", resource, escape(k, a, selector));
	json_t *list = NULL;
	int status = request(k, a, group, path, NULL, &list);

	*items = json_object_get(list, "items");
	return status == 200 && json_is_array(*items) ? 0 : ERR_UNAVAILABLE;
}

int kubernetes_delete_pod(struct kubernetes *k, struct arena *a, const char *name,
			  const char *uid)
{
	json_t *options = json_pack("{s:{s:s}}", "preconditions", "uid", uid), *response;
	char *text = json_dumps(options, 0);
	int status;

	if (text == NULL)
		fatal("out of memory");
	status = request(k, a, "api/v1", arena_printf(a, "pods/%s", escape(k, a, name)), text,
			 &response);
	json_decref(options);
	free(text);
	return status / 100 == 2 || status == 404 || status == 409 ? 0 : ERR_UNAVAILABLE;
}
