/*
 * GET /v2/{name}/referrers/{digest}: what refers to a manifest, as an image index (OCI
 * distribution-spec, "Listing Referrers").
 *
 * Never 404: a digest that nothing refers to, and a package that the caller could read or
 * create, have an empty list. Pages go on at `last` in the Link.
 */
#include <stdlib.h>
#include <string.h>

#include "gateway/registry/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/referrers.h"
#include "proto/model/media.h"

/* Bytes of a page: many clients read no index beyond 4 MiB, and some read only the first page.
 */
constexpr int PAGE_COUNT = 1000;
constexpr size_t PAGE_BYTES = 2 * 1024 * 1024;

#define OPENING	   "{\"schemaVersion\":2,\"mediaType\":\"" MEDIA_OCI_INDEX "\",\"manifests\":["
#define CLOSING	   "]}"

static const char *descriptor(struct arena *a, const struct referrer *r)
{
	const char *type = "", *annotations = "";

	if (r->artifact_type != NULL)
		type = arena_printf(a, ",\"artifactType\":%s",
				    reply_json_string(a, r->artifact_type));
	if (r->annotations != NULL)
		annotations = arena_printf(a, ",\"annotations\":%s", r->annotations);
	return arena_printf(a, "{\"mediaType\":%s,\"size\":%lld,\"digest\":\"%s\"%s%s}",
			    reply_json_string(a, r->media_type), (long long)r->size,
			    digest_str(a, &r->digest), type, annotations);
}

static int reply_index(struct request *rq, const struct referrer_list *list)
{
	const char **part = arena_alloc(rq->arena, (list->count + 1) * sizeof(*part));
	size_t size = sizeof(OPENING) + sizeof(CLOSING);
	char *text, *to;

	for (size_t i = 0; i < list->count; i++) {
		part[i] = descriptor(rq->arena, &list->item[i]);
		size += strlen(part[i]) + 1;
	}
	text = arena_alloc(rq->arena, size);
	to = stpcpy(text, OPENING);
	for (size_t i = 0; i < list->count; i++) {
		if (i > 0)
			*to++ = ',';
		to = stpcpy(to, part[i]);
	}
	to = stpcpy(to, CLOSING);
	return reply_bytes(rq, 200, MEDIA_OCI_INDEX, text, (size_t)(to - text));
}

static void link_next(struct request *rq, const struct referrer_query *q, int64_t last)
{
	const char *filter = "";

	if (q->artifact_type != NULL)
		filter = arena_printf(rq->arena, "artifactType=%s&",
				      uri_escape(rq->arena, q->artifact_type, ""));
	reply_header(rq, "Link", "<%s/v2/%s/referrers/%s?%slast=%lld%s>; rel=\"next\"",
		     request_origin(rq), request_client_name(rq),
		     digest_str(rq->arena, &q->subject), filter, (long long)last,
		     request_mirror_query(rq));
}

/* The position in a Link of ours: at most 18 digits. */
static int read_last(const char *text, int64_t *out)
{
	size_t len = text == NULL ? 0 : strlen(text);

	*out = 0;
	if (text == NULL)
		return 0;
	if (len == 0 || len > 18 || strspn(text, "0123456789") != len)
		return ERR_SYNTAX;
	*out = strtoll(text, NULL, 10);
	return 0;
}

/* An artifactType is printable ASCII. Others match nothing, and PostgreSQL refuses what is not
 * UTF-8. */
static bool printable(const char *text)
{
	for (; *text != '\0'; text++)
		if (*text <= ' ' || *text > '~')
			return false;
	return true;
}

int v2_referrers_query(struct request *rq, struct referrer_query *out)
{
	const char *text = request_param(rq, "digest");

	*out = (struct referrer_query){
		.package_id = rq->package_id,
		.artifact_type = request_query(rq, "artifactType"),
		.count = PAGE_COUNT,
		.bytes = PAGE_BYTES,
	};
	if (digest_parse(text, strlen(text), &out->subject) < 0)
		return reply_error(rq, DIGEST_INVALID,
				   "invalid digest, or unsupported digest algorithm");
	if (out->artifact_type != NULL && !printable(out->artifact_type))
		return reply_error(rq, REQUEST_INVALID, "artifactType is not a media type");
	if (read_last(request_query(rq, "last"), &out->after) < 0)
		return reply_error(rq, PAGINATION_INVALID,
				   "the parameter last must be a value from a Link header");
	return 0;
}

int v2_referrers_list(struct request *rq)
{
	struct referrer_query q;
	struct referrer_list list = {};
	int rc = v2_referrers_query(rq, &q);

	if (rc != 0)
		return rc;
	if (rq->package_id != 0)
		rc = await_referrers_list(rq->worker->metadb, rq->arena, &q, &list);
	if (rc < 0)
		return reply_failure(rq, rc, "listing referrers");
	if (q.artifact_type != NULL)
		reply_header(rq, "OCI-Filters-Applied", "artifactType");
	if (list.more)
		link_next(rq, &q, list.item[list.count - 1].id);
	return reply_index(rq, &list);
}
