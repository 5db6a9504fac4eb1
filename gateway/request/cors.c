/*
 * The answers say "*" wherever any page may read them: then they are the same for every origin.
 * With a list of origins they differ, so they carry Vary: Origin for caches.
 */
#include "gateway/request/cors.h"

#include <string.h>

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/lookups.h"

#define MAX_AGE "86400" /* seconds for which a browser remembers what OPTIONS said */

/* Headers that scripts may send, and those that they may read besides the standard ones. */
static const struct {
	const char *methods, *headers, *exposed;
} by_kind[] = {
	[API_REST] = {"GET, POST, PATCH, PUT, DELETE",
		      "Authorization, Content-Type, Accept, If-None-Match, X-Requested-With, "
		      "X-GitHub-Api-Version",
		      "ETag, Link, Location, Retry-After, X-RateLimit-Limit, "
		      "X-RateLimit-Remaining, X-RateLimit-Used, X-RateLimit-Resource, "
		      "X-RateLimit-Reset, X-OAuth-Scopes, X-Accepted-OAuth-Scopes, "
		      "X-GitHub-SSO, X-GitHub-Request-Id, X-GitHub-Api-Version-Selected, "
		      "X-Request-Id, GitHub-Authentication-Token-Expiration"},
	[API_REGISTRY] = {"GET, HEAD, POST, PATCH, PUT, DELETE",
			  "Authorization, Content-Type, Accept, If-Match, If-None-Match, "
			  "If-Range, Range, Content-Range, X-Requested-With",
			  "Docker-Content-Digest, Docker-Distribution-Api-Version, "
			  "Docker-Upload-UUID, OCI-Subject, OCI-Tag, OCI-Filters-Applied, "
			  "Warning, ETag, Link, Location, Range, Content-Range, "
			  "Accept-Ranges, Retry-After, RateLimit-Limit, "
			  "RateLimit-Remaining, WWW-Authenticate, X-Request-Id"},
};

static bool origin_fine(const char *text, size_t len)
{
	size_t scheme = len > 8 && strncmp(text, "https://", 8) == 0  ? 8
			: len > 7 && strncmp(text, "http://", 7) == 0 ? 7
								      : 0;

	if (scheme == 0)
		return false;
	for (size_t i = scheme; i < len; i++)
		if (strchr("abcdefghijklmnopqrstuvwxyz0123456789-.:[]", text[i]) == NULL)
			return false;
	return true;
}

/* Take the next origin off the list; its length, 0 at the end. */
static size_t next_origin(const char **list, const char **out)
{
	size_t len;

	*list += strspn(*list, ", ");
	len = strcspn(*list, ", ");
	*out = *list;
	*list += len;
	return len;
}

bool cors_origins_fine(const char *text)
{
	const char *one;
	size_t len;

	if (strcmp(text, "*") == 0)
		return true;
	while ((len = next_origin(&text, &one)) > 0)
		if (!origin_fine(one, len))
			return false;
	return true;
}

/*
 * Only the sites in gateway.cors_origins may read this: the registry, and what REST tells
 * anybody without an account. A registry in a private network is open to the browsers there,
 * and must not be to each page that they show.
 */
static bool is_listed_only(const struct request *rq)
{
	return rq->api_kind == API_REGISTRY ||
	       (rq->api_kind == API_REST && rq->caller != NULL && rq->caller->account_id == 0);
}

/* The value of Access-Control-Allow-Origin. NULL: no other site may read the answer. */
static const char *reader(struct request *rq)
{
	const char *list = rq->worker->set->gateway_cors_origins, *one;
	const char *origin = request_header(rq, "Origin");
	size_t len;

	if (!is_listed_only(rq))
		return rq->api_kind == API_REST ? "*" : NULL;
	if (*list == '\0')
		return NULL;
	if (strcmp(list, "*") == 0)
		return "*";
	while (origin != NULL && (len = next_origin(&list, &one)) > 0)
		if (strlen(origin) == len && memcmp(origin, one, len) == 0)
			return origin;
	return NULL;
}

bool cors_preflight(struct request *rq)
{
	if (!request_is(rq, METHOD_OPTIONS) || reader(rq) == NULL)
		return false;
	reply_header(rq, "Access-Control-Allow-Methods", "%s", by_kind[rq->api_kind].methods);
	reply_header(rq, "Access-Control-Allow-Headers", "%s", by_kind[rq->api_kind].headers);
	reply_header(rq, "Access-Control-Max-Age", MAX_AGE);
	reply(rq, 204);
	return true;
}

void cors_add_headers(struct request *rq)
{
	const char *origin = reader(rq);

	if (is_listed_only(rq) && *rq->worker->set->gateway_cors_origins != '\0' &&
	    (origin == NULL || strcmp(origin, "*") != 0))
		reply_header(rq, "Vary", "Origin");
	if (origin == NULL)
		return;
	reply_header(rq, "Access-Control-Allow-Origin", "%s", origin);
	reply_header(rq, "Access-Control-Expose-Headers", "%s", by_kind[rq->api_kind].exposed);
}
