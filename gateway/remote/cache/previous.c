/*
 * A tag moves as soon as its new manifest is stored, but a client that has received that
 * manifest cannot return to the old one. While the new version lacks a platform that is
 * complete in the previous one, each request for the tag therefore tests whether upstream can
 * supply it: the cache fetches the platform's manifest, and probes one missing blob.
 */
#include "gateway/remote/cache/previous.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/auth/pull_policy.h"
#include "gateway/request/worker.h"

#define PREFIX "images/"

/* How long a test is valid once clients have pulled the new version for some platform. The
 * other platforms may never be pulled again. */
constexpr int PARTIAL_VALID_MS = 10000;

static int await_test_gap(struct lookup *l, const struct cache_gap *gap)
{
	struct manifest_source *s = &l->source;

	return gap->is_blob ? await_cache_confirm_blob(s, &gap->missing)
			    : await_manifest_cache_digest(s, &gap->missing);
}

/* The first pass stores the manifests, whose blobs the second pass probes. */
static int await_fetch(struct lookup *l)
{
	struct manifest_source *s = &l->source;
	const struct cache_key key = {l->remote.id, s->name,
				      l->query.reference + strlen(PREFIX), false};
	bool fetched = true;
	int count, rc = 0;

	s->may_probe = true;
	for (int pass = 0; pass < 2 && fetched && rc == 0; pass++) {
		const struct cache_gap *gaps = await_cache_tag_gaps(
			s->worker->metadb, s->arena, &key, l->query.version_id, &count);

		fetched = false;
		for (int i = 0; i < count && rc == 0; i++) {
			rc = await_test_gap(l, &gaps[i]);
			fetched |= !gaps[i].is_blob;
		}
	}
	/* What cannot be stored is relayed. */
	l->result.ref.outcome = rc == 0 ? CACHE_FETCHED : CACHE_UNSTORED;
	return rc == ERR_UPSTREAM || rc == ERR_NOT_FOUND ? rc : 0;
}

/* Returns 0 or -ECANCELED. */
static int await_test(struct request *rq, const char *tag, const struct manifest_info *m,
		      const struct cache_gap *gaps, int count, struct lookup_result *out)
{
	const struct lookup_query query = {.reference =
						   arena_printf(rq->arena, PREFIX "%s", tag),
					   .stored = digest_str(rq->arena, &m->digest),
					   .version_id = m->id,
					   .unrecorded = true,
					   .await_fetch = await_fetch};

	for (int i = 0; i < count; i++) {
		if (gaps[i].failure == NULL)
			continue;
		*out = (struct lookup_result){
			.ref = {.outcome = CACHE_FAILED, .message = gaps[i].failure}};
		return 0;
	}
	return await_lookup(rq, &query, out);
}

/* ERR_NOT_FOUND: it was deleted meanwhile, or a pull policy refuses it. */
static int await_find_allowed(struct request *rq, const struct reference *tag,
			      const struct digest *digest, struct manifest_info *m)
{
	const struct reference ref = {.is_digest = true, .digest = *digest};
	struct manifest_info previous;
	struct pull_refusal refusal;
	int rc = await_manifest_find(rq->worker->metadb, rq->arena, m->package_id, &ref,
				     &previous);

	if (rc < 0)
		return rc;
	rc = await_policy_refusal(rq, tag, &previous, &refusal);
	if (rc == 0 && refusal.enforced)
		return ERR_NOT_FOUND;
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	*m = previous;
	return 0;
}

int await_previous_image(struct request *rq, const struct reference *tag, bool failed,
			 struct manifest_info *m, struct lookup_result *result)
{
	const struct cache_key key = {rq->remote_id, rq->cache.name, tag->tag, false};
	struct lookup_result test = *result;
	int count, rc;
	const struct cache_gap *gaps =
		await_cache_tag_gaps(rq->worker->metadb, rq->arena, &key, m->id, &count);

	if (count <= 0)
		return count;
	rc = failed ? 0 : await_test(rq, tag->tag, m, gaps, count, &test);
	if (rc < 0 || test.ref.outcome == CACHE_UNSTORED)
		return rc;
	result->valid_ms = gaps->partial ? MIN(result->valid_ms, PARTIAL_VALID_MS) : 0;
	if (test.ref.outcome == CACHE_FETCHED)
		return 0;
	rc = await_find_allowed(rq, tag, &gaps->previous, m);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	*result = test;
	return 1;
}
