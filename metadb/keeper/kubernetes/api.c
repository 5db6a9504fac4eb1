/* A minimal Kubernetes API client. */
#include "metadb/keeper/kubernetes/api.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/compute/compute.h"
#include "proto/json/json_arena.h"

#define SERVICE_ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"
constexpr long TIMEOUT_MS = CONNECT_TIMEOUT_MS;
constexpr size_t RESPONSE_MAX = 32 * 1024 * 1024;
constexpr int LINE_MAX_BYTES = 16384; /* of a token */

static int fail(struct kubernetes *k, const char *subject, const char *reason)
{
	snprintf(k->error, sizeof(k->error), "%s: %s", subject, reason);
	return ERR_UNAVAILABLE;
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

/* The credentials are read for each request, because Kubernetes rotates them. */
static int prepare(struct kubernetes *k, struct arena *a, const char *group, const char *path,
		   const char **url, const char **authorization)
{
	const char *host = getenv("KUBERNETES_SERVICE_HOST");
	const char *port = getenv("KUBERNETES_SERVICE_PORT");
	const char *namespace, *token;

	if (host == NULL || port == NULL)
		return fail(k, "KUBERNETES_SERVICE_HOST is not set",
			    "keeper.storage_pods works only in a Kubernetes pod");
	namespace = read_line(k, a, SERVICE_ACCOUNT "namespace");
	token = read_line(k, a, SERVICE_ACCOUNT "token");
	if (namespace == NULL || token == NULL)
		return ERR_UNAVAILABLE;
	if (strchr(host, ':') != NULL)
		host = arena_printf(a, "[%s]", host);
	*authorization = arena_printf(a, "Authorization: Bearer %s", token);
	*url = arena_printf(a, "https://%s:%s/%s/namespaces/%s/%s", host, port, group,
			    namespace, path);
	return 0;
}

struct parsing {
	struct slice text;
	json_t *json;
};

static void parse(void *arg)
{
	struct parsing *p = arg;

	p->json = json_loadb(p->text.data, p->text.len, 0, NULL);
}

/* Sends GET, or DELETE if there are `options`. Returns the status or an error. */
static int await_request(struct kubernetes *k, struct arena *a, const char *group,
			 const char *path, const char *options, json_t **response)
{
	const char *headers[] = {NULL, "Content-Type: application/json",
				 "User-Agent: packhouse-metadb/" PACKHOUSE_VERSION, NULL};
	struct outgoing_request request = {
		.method = options != NULL ? "DELETE" : "GET",
		.headers = headers,
		.body = {options, options != NULL ? strlen(options) : 0},
		.networks = OUTGOING_ANY_NETWORK,
		.proxy = OUTGOING_PROXY_NONE,
		.ca_file = SERVICE_ACCOUNT "ca.crt",
		.total_ms = TIMEOUT_MS};
	int rc = prepare(k, a, group, path, &request.url, &headers[0]);
	struct outgoing_response *r;
	const char *message;
	struct parsing body = {};

	if (rc < 0)
		return rc;
	rc = await_outgoing(k->outgoing, a, &request, &r);
	if (rc == 0)
		rc = await_outgoing_body(r, RESPONSE_MAX, &body.text);
	if (rc < 0)
		return rc == -ECANCELED ? rc
					: fail(k, "cannot reach the Kubernetes API", r->reason);
	rc = await_compute(body.text.len, parse, &body);
	if (rc < 0)
		return rc == -ECANCELED ? rc
					: fail(k, "cannot parse the response", err_text(rc));
	*response = arena_own_json(a, body.json);
	message = json_string_value(json_object_get(*response, "message"));
	/* For the callers that treat this response as a failure. */
	fail(k, arena_printf(a, "the Kubernetes API responded with status %d", r->status),
	     message != NULL ? message : "unexpected response");
	return r->status;
}

int await_kubernetes_list(struct kubernetes *k, struct arena *a, const char *group,
			  const char *resource, const char *selector, json_t **items)
{
	const char *path =
		arena_printf(a, "%s?labelSelector=%s", resource, uri_escape(a, selector, ""));
	json_t *list = NULL;
	int status = await_request(k, a, group, path, NULL, &list);

	*items = json_object_get(list, "items");
	if (status < 0)
		return status;
	return status == 200 && json_is_array(*items) ? 0 : ERR_UNAVAILABLE;
}

int await_kubernetes_delete_pod(struct kubernetes *k, struct arena *a, const char *name,
				const char *uid)
{
	json_t *options = json_pack("{s:{s:s}}", "preconditions", "uid", uid), *response;
	char *text = json_dumps(options, 0);
	int status;

	if (text == NULL)
		fatal("out of memory");
	status = await_request(k, a, "api/v1",
			       arena_printf(a, "pods/%s", uri_escape(a, name, "")), text,
			       &response);
	json_decref(options);
	free(text);
	if (status < 0)
		return status;
	return status / 100 == 2 || status == 404 || status == 409 ? 0 : ERR_UNAVAILABLE;
}
