/* Parses both headers for the SQL functions, and answers 412. */
#include "gateway/registry/precondition.h"

#include <string.h>

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/etag.h"
#include "metadb/registry/lookups.h"

/* A header's tags; false: *status is that of an error answer. A header in several lines is
 * refused. */
static bool read_header(struct request *rq, const char *name, bool strong,
			const char *const **out, size_t *count, int *status)
{
	const char *text = request_header(rq, name);

	*out = NULL;
	*count = 0;
	if (text == NULL || (text == request_last_header(rq, name) &&
			     etag_list(rq->arena, text, strong, out, count) == 0))
		return true;
	*status = reply_error(rq, REQUEST_INVALID,
			      "%s must be a single header containing * or a list of quoted "
			      "digests, such as \"sha256:…\"",
			      name);
	return false;
}

int precondition_read(struct request *rq, const struct reference *ref,
		      const struct manifest_precondition **out)
{
	struct manifest_precondition *g = arena_alloc(rq->arena, sizeof(*g));
	int status = 0;

	*out = NULL;
	g->by_tag = !ref->is_digest;
	if (!read_header(rq, "If-Match", true, &g->if_match, &g->if_match_count, &status) ||
	    !read_header(rq, "If-None-Match", false, &g->if_none_match, &g->if_none_match_count,
			 &status))
		return status;
	if (g->if_match != NULL || g->if_none_match != NULL)
		*out = g;
	return 0;
}

static bool listed(const char *const *list, size_t count, const char *digest)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(list[i], "*") == 0 || strcmp(list[i], digest) == 0)
			return true;
	return false;
}

bool precondition_holds(const struct manifest_precondition *g, const char *digest)
{
	return g == NULL ||
	       ((g->if_match == NULL || listed(g->if_match, g->if_match_count, digest)) &&
		!listed(g->if_none_match, g->if_none_match_count, digest));
}

int await_precondition_refuse(struct request *rq, const struct reference *ref)
{
	const char *what = ref->is_digest ? digest_str(rq->arena, &ref->digest) : ref->tag;
	struct manifest_info m;
	const char *there;
	int rc = await_manifest_find(rq->worker->metadb, rq->arena, rq->package_id, ref, &m);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up the current manifest");
	if (rc ==
	    ERR_NOT_FOUND) /* or its package is so new that this request does not know it */
		return reply_error(
			rq, PRECONDITION_FAILED,
			request_header(rq, "If-Match") != NULL
				? "If-Match precondition failed: %s does not exist"
				: "precondition failed: %s was just created by another request",
			what);
	there = digest_str(rq->arena, &m.digest);
	reply_header(rq, "ETag", "\"%s\"", there);
	what = ref->is_digest ? arena_printf(rq->arena, "%s already exists", what)
			      : arena_printf(rq->arena, "the tag %s points to %s", what, there);
	return reply_error_with(rq, 412, PRECONDITION_FAILED,
				arena_printf(rq->arena, "{\"digest\":\"%s\"}", there),
				"If-Match or If-None-Match precondition failed: %s", what);
}
