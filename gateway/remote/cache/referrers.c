/*
 * GET /v2/{name}/referrers/{digest} in a cache: upstream's list, or the index under its
 * fallback tag (OCI distribution-spec, "Unavailable Referrers API"). The whole list is kept for
 * max_age and filtered here. Its manifests are fetched when a client or a policy needs them.
 *
 * Some clients write the type of a signature's config into the fallback index, which hides the
 * signature from a filtered list. The type of a stored manifest therefore takes precedence.
 */
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/registry/handlers.h"
#include "gateway/remote/cache/attachments.h"
#include "gateway/remote/cache/listing.h"
#include "gateway/remote/cache/lookup.h"
#include "metadb/registry/referrers.h"
#include "proto/compute/compute.h"
#include "proto/json/json_arena.h"

constexpr size_t LIST_MAX = 1024 * 1024;
constexpr int PAGES_MAX = 32;
#define PREFIX "referrers/"

struct index_job {
	struct arena *arena;
	const struct slice *pages;
	size_t count;
	const char *artifact_type;
	json_t *types;
	struct slice index;
	int entries; /* or an error code */
};

static void merge_pages(void *arg)
{
	struct index_job *job = arg;

	job->entries = listing_merge_referrers(job->arena, job->pages, job->count,
					       job->artifact_type, job->types, &job->index);
}

/* Requests one page: by `url`, or else by `path`. */
static int await_request_page(struct manifest_source *s, const char *path, const char *url)
{
	const struct upstream_request request = {.remote = s->remote,
						 .name = s->name,
						 .path = path,
						 .url = url,
						 .accept = MEDIA_OCI_INDEX,
						 .anonymous = s->anonymous,
						 .job = s->job};

	upstream_close(s->response);
	return await_upstream(s->worker, s->arena, &request, &s->response);
}

static const char *fallback_path(struct arena *a, const char *digest)
{
	const char *hex = strchr(digest, ':') + 1;

	return arena_printf(a, "manifests/%.*s-%.64s", (int)(hex - digest - 1), digest, hex);
}

int await_cache_referrers(struct manifest_source *s, const char *digest, struct slice *out)
{
	struct slice pages[PAGES_MAX];
	struct index_job job = {.arena = s->arena, .pages = pages};
	size_t total = 0;
	int rc = await_request_page(s, arena_printf(s->arena, PREFIX "%s", digest), NULL);

	/* Registries without the API respond with 404, but also with 400, 401, 403 or 405. */
	if (rc == 0 && s->response->status != 200)
		rc = await_request_page(s, fallback_path(s->arena, digest), NULL);
	if (rc == 0 && upstream_hides(s->response))
		return ERR_NOT_FOUND;
	while (rc == 0) {
		const char *next = upstream_next_page(s->response);

		if (s->response->status != 200)
			return upstream_reject(s->response, NULL);
		if (job.count == PAGES_MAX)
			return upstream_reject(
				s->response, "sent more than %d pages of referrers", PAGES_MAX);
		rc = await_upstream_read_all(s->response, LIST_MAX - total, &pages[job.count]);
		if (rc == 0)
			total += pages[job.count++].len;
		if (rc < 0 || next == NULL)
			break;
		rc = await_request_page(s, NULL, next);
	}
	if (rc == 0)
		rc = await_compute(total, merge_pages, &job);
	if (rc < 0)
		return rc;
	if (job.entries < 0)
		return upstream_reject(s->response, "sent an invalid list of referrers");
	*out = job.index;
	return 0;
}

/*
 * A list shrinks when upstream deletes a referrer, which revokes it, or the whole image, whose
 * stored copy must keep its signatures. Returns ERR_NOT_FOUND in the latter case.
 */
static int await_check_subject(struct lookup *l, const struct reference *subject)
{
	const struct referrer_query q = {.package_id = l->result.package_id,
					 .subject = subject->digest,
					 .count = 1,
					 .bytes = 1};
	struct referrer_list stored;
	struct manifest_body m;

	if (l->result.ref.body.len == 0) {
		int rc = await_referrers_list(l->source.worker->metadb, l->source.arena, &q,
					      &stored);

		if (rc < 0 || stored.count == 0)
			return rc;
	}
	return await_manifest_resolve(&l->source, subject, &m);
}

static int await_fetch(struct lookup *l)
{
	struct manifest_source *s = &l->source;
	const char *digest = l->query.reference + strlen(PREFIX);
	size_t before = l->result.ref.body.len;
	struct slice none, index;
	struct reference subject;
	int rc = await_cache_referrers(s, digest, &index);
	bool missing = rc == ERR_NOT_FOUND && s->response->status == 404;

	if ((rc < 0 && !missing) ||
	    listing_merge_referrers(s->arena, NULL, 0, NULL, NULL, &none) < 0)
		return rc;
	if (missing)
		index = none;
	if (index.len == none.len || index.len < before) {
		int stored = await_cache_has_manifest(s->worker, s->arena, l->result.package_id,
						      digest, &subject);

		if (stored != 0)
			rc = stored < 0		   ? stored
			     : index.len == before ? 0
						   : await_check_subject(l, &subject);
	}
	if (rc == 0) {
		upstream_close(s->response);
		rc = await_fetch_untyped(l, index);
	}
	if (rc == 0)
		l->result.ref = (struct cache_ref){.outcome = CACHE_FETCHED, .body = index};
	return rc;
}

static bool await_has_subject(struct request *rq)
{
	struct reference subject;

	return await_cache_has_manifest(rq->worker, rq->arena, rq->package_id,
					request_param(rq, "digest"), &subject) != 0;
}

static bool await_has_fallback(struct request *rq, const struct lookup *l)
{
	return rq->permissions.published &&
	       (l->result.ref.body.len > 0 || await_has_subject(rq));
}

static void report(struct request *rq, const struct lookup_result *result, bool current)
{
	if (current)
		cache_report(rq, result->reused ? CACHE_HIT : CACHE_MISS);
	else
		lookup_report_stale(rq, result);
}

/* Maps the digests of the stored referrers to their artifact types. */
static int await_stored_types(struct request *rq, struct referrer_query q, json_t **out)
{
	struct referrer_list stored = {};
	int rc = 0;

	q.artifact_type = NULL;
	q.after = 0;
	if (q.package_id != 0 && !rq->cache.hidden)
		rc = await_referrers_list(rq->worker->metadb, rq->arena, &q, &stored);
	*out = arena_own_json(rq->arena, json_object());
	for (size_t i = 0; rc == 0 && i < stored.count; i++)
		if (stored.item[i].artifact_type != NULL)
			json_object_set_new(*out, digest_str(rq->arena, &stored.item[i].digest),
					    json_string(stored.item[i].artifact_type));
	return rc;
}

int cache_referrers_list(struct request *rq)
{
	struct lookup_query query = {.await_fetch = await_fetch,
				     .await_has_fallback = await_has_fallback};
	struct lookup_result result;
	struct index_job job = {.arena = rq->arena, .pages = &result.ref.body, .count = 1};
	struct referrer_query q;
	bool current;
	int rc = v2_referrers_query(rq, &q);

	if (rc != 0)
		return rc;
	query.reference =
		arena_printf(rq->arena, PREFIX "%s", digest_str(rq->arena, &q.subject));
	rc = await_lookup(rq, &query, &result);
	if (rc < 0)
		return reply_failure(rq, rc, "listing referrers");
	current = result.ref.outcome == CACHE_FETCHED;
	if (result.ref.outcome == CACHE_ABSENT && !result.excluded && !await_has_subject(rq)) {
		current = true;
		job.count = 0;
	} else if (!current && !result.excluded && !rq->permissions.published) {
		return lookup_refuse(rq, &result, NAME_UNKNOWN);
	} else if (result.ref.body.len == 0) {
		lookup_report_stale(rq, &result);
		return v2_referrers_list(rq); /* those that clients have pulled */
	}
	job.artifact_type = q.artifact_type;
	rc = await_stored_types(rq, q, &job.types);
	if (rc == 0)
		rc = await_compute(result.ref.body.len, merge_pages, &job);
	if (rc < 0 || job.entries < 0)
		return reply_failure(rq, rc < 0 ? rc : job.entries, "listing referrers");
	if (rq->cache.hidden && job.entries > 0)
		return auth_refuse_private(rq);
	report(rq, &result, current);
	if (q.artifact_type != NULL)
		reply_header(rq, "OCI-Filters-Applied", "artifactType");
	return reply_bytes(rq, 200, MEDIA_OCI_INDEX, job.index.data, job.index.len);
}
