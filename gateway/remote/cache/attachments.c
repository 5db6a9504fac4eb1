/*
 * A client that only pulls never requests signatures, so the cache searches for them itself:
 * under cosign's tag, and among the referrers. cache_attachments_due() in SQL decides which
 * searches are needed. The keeper and a scanner treat the results like pushed attachments.
 */
#include "gateway/remote/cache/attachments.h"

#include <string.h>

#include "gateway/remote/cache/listing.h"
#include "gateway/remote/complete.h"
#include "gateway/remote/fill.h"
#include "metadb/core/query.h"
#include "proto/base/prefix.h"
#include "proto/compute/compute.h"

constexpr int REFERRERS_MAX = 100;
constexpr int UNTYPED_MAX = 10; /* a client waits for these */
/* Of one attachment. Further layers are fetched when a scanner requests them. */
constexpr int LAYERS_MAX = 100;
constexpr int64_t BYTES_MAX = 32 << 20;

/* A failed verification is not repeated, so it must not depend on upstream. */
static int await_fill_blobs(struct lookup *l, struct arena *a, const struct manifest *m)
{
	int64_t left = BYTES_MAX;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i <= m->ref_count && i <= LAYERS_MAX; i++) {
		const struct manifest_ref *blob = i == 0 ? &m->config : &m->refs[i - 1];
		struct fill_spec spec = {.remote = &l->remote,
					 .name = l->source.name,
					 .package_id = l->result.package_id,
					 .digest = blob->digest,
					 .size = blob->size,
					 .job = l->source.job,
					 .anonymous = l->source.anonymous};
		struct fill_result filled;

		if (spec.size < 0 || spec.size > left)
			break;
		left -= spec.size;
		rc = await_fill(l->source.worker, a, &spec, &filled);
	}
	return rc;
}

static int await_copy(struct lookup *l, struct manifest_source *s, const struct reference *ref)
{
	struct manifest_body m = {.digest = ref->digest};
	struct manifest_info stored;
	int rc = await_manifest_find(s->worker->metadb, s->arena, l->result.package_id, ref,
				     &stored);
	bool is_stored = rc == 0;

	if ((rc < 0 && rc != ERR_NOT_FOUND) || (is_stored && ref->is_digest))
		return rc;
	rc = !ref->is_digest || s->anonymous ? await_manifest_resolve(s, ref, &m) : 0;
	if (rc < 0 || (is_stored && digest_equal(&stored.digest, &m.digest)))
		return rc;
	rc = await_manifest_download(s, &m);
	if (rc == 0 && m.parsed.kind == MANIFEST_IMAGE)
		rc = await_fill_blobs(l, s->arena, &m.parsed);
	return rc < 0 ? rc
		      : await_manifest_cache(s, &m, ref->is_digest ? NULL : ref->tag,
					     &l->result.package_id);
}

/* Records a failure. It does not end the search, because another attachment may suffice. */
static void note(struct lookup *l, const struct manifest_source *s, int rc)
{
	const struct upstream_response *r = s->response;

	if (rc == 0 || rc == ERR_NOT_FOUND)
		return;
	l->result.error = rc;
	l->result.ref.outcome = CACHE_FAILED;
	l->result.ref.message = arena_strdup(l->source.arena, rc == ERR_UPSTREAM && r != NULL &&
									      r->message != NULL
								      ? r->message
								      : err_text(rc));
}

/* Each manifest has its own arena, so that only one is in memory. */
static void await_attachment(struct lookup *l, const struct reference *ref)
{
	struct manifest_source s = l->source;

	s.arena = arena_new();
	s.response = NULL;
	note(l, &s, await_copy(l, &s, ref));
	arena_free(s.arena);
}

struct selection {
	struct slice index;
	enum referrer_kind kind;
	struct digest digests[REFERRERS_MAX];
	size_t count;
};

static void select_referrers(void *arg)
{
	struct selection *s = arg;

	s->count = listing_select(s->index, s->kind, s->digests, REFERRERS_MAX);
}

int await_fetch_attachments(struct lookup *l)
{
	struct arena *a = l->source.arena;
	struct selection *found = arena_alloc(a, sizeof(*found));
	const char *subject = strchr(l->query.reference, '/') + 1;
	const char *hex = strchr(subject, ':') + 1;
	struct reference ref = {};
	int rc;

	l->result.ref.outcome = CACHE_FETCHED;
	if (l->read_only || l->result.package_id == 0)
		return 0;
	found->kind = has_prefix(l->query.reference, "attestations/") ? REFERRER_VEX
		      : has_prefix(l->query.reference, "provenance/") ? REFERRER_PROVENANCE
								      : REFERRER_SIGNATURE;
	ref.tag = arena_printf(a, "%.*s-%s.%s", (int)(hex - subject - 1), subject, hex,
			       found->kind == REFERRER_SIGNATURE ? "sig" : "att");
	if (tag_valid(ref.tag, strlen(ref.tag)))
		await_attachment(l, &ref);
	rc = await_cache_referrers(&l->source, subject, &found->index);
	upstream_close(l->source.response);
	if (rc == 0)
		rc = await_compute(found->index.len, select_referrers, found);
	note(l, &l->source, rc);
	for (size_t i = 0; i < found->count && l->result.error != -ECANCELED; i++)
		await_attachment(
			l, &(struct reference){.is_digest = true, .digest = found->digests[i]});
	return 0;
}

int await_fetch_untyped(struct lookup *l, struct slice index)
{
	struct selection *found = arena_alloc(l->source.arena, sizeof(*found));
	int rc;

	if (l->read_only || l->result.package_id == 0)
		return 0;
	*found = (struct selection){.index = index, .kind = REFERRER_UNTYPED};
	rc = await_compute(index.len, select_referrers, found);
	for (size_t i = 0; i < found->count && i < UNTYPED_MAX && rc != -ECANCELED; i++) {
		struct manifest_source s = l->source;

		s.arena = arena_new();
		s.response = NULL;
		rc = await_copy(
			l, &s,
			&(struct reference){.is_digest = true, .digest = found->digests[i]});
		arena_free(s.arena);
	}
	return rc == -ECANCELED ? rc : 0;
}

int await_cache_job(struct job_run *run)
{
	int listed, rc = await_complete_image(run);
	json_t *rows, *due;
	size_t i;

	if (rc == -ECANCELED)
		return rc;
	listed = await_due_lookups(run->worker->metadb, run->arena, &run->job, &rows);
	if (listed < 0)
		return listed;
	json_array_foreach(rows, i, due) {
		const struct lookup_query query = {.reference = row_text(due, "reference"),
						   .await_fetch = await_fetch_attachments};
		struct lookup_result result;

		await_lookup_for_job(run, &query, row_bool(due, "open"), &result);
		if (result.error == -ECANCELED)
			return result.error;
		if (result.ref.outcome == CACHE_FAILED) {
			run->result.failure = result.ref.message;
			rc = ERR_UPSTREAM;
		}
	}
	return rc;
}
