/*
 * cache_tag_observe() in SQL proposes the image that a tag advances to. This file confirms that
 * upstream still has it, and shows its contents to the blocks before the tag moves.
 */
#include "gateway/remote/cache/delay.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/request/worker.h"
#include "proto/async/task.h"

/* Images that one lookup examines. The next lookup continues with the others. */
constexpr int CANDIDATES_MAX = 8;

#define CHECK_PREFIX "check/"
/* As many images as cache_tag_previous() considers. */
constexpr int RETURN_TARGETS_MAX = 200;

static bool may_hold(const struct lookup *l)
{
	return (l->remote.delay > 0 || l->remote.has_blocks) && l->result.package_id != 0 &&
	       !l->probe;
}

static int await_observe(struct lookup *l, const char *tag, const char *digest,
			 const char *withdrawn, const char **target)
{
	return await_cache_tag_observe(l->source.worker->metadb, l->source.arena,
				       l->result.package_id, tag, digest, withdrawn, target,
				       &l->result.ref.message);
}

/*
 * A block may name a layer, so the candidate is stored without the tag, together with its
 * images for the platforms that clients use. What cannot be stored is checked when it is
 * relayed.
 */
static int await_store_candidate(struct lookup *l, const char *tag, struct manifest_body *m)
{
	struct manifest_source *s = &l->source;
	const struct digest *images;
	int count, rc = await_lookup_manifest(l, m);

	if (rc < 0)
		return rc;
	rc = await_lookup_store(l, m, NULL);
	if (rc < 0)
		return rc == ERR_UPSTREAM || rc == -ECANCELED ? rc : 0;
	images = await_cache_images_wanted(s->worker->metadb, s->arena, l->result.package_id,
					   tag, &m->digest, &count);
	for (int i = 0; i < count; i++) {
		rc = await_manifest_cache_digest(s, &images[i]);
		if (rc == ERR_UPSTREAM || rc == -ECANCELED)
			return rc;
	}
	return count < 0 ? count : 0;
}

/*
 * Returns a delayed tag that cleanup has removed to its former manifest, and sets *stored. If
 * that cannot be stored, it replaces l->result.manifest, and so is relayed.
 */
static int await_restore(struct lookup *l, const char *tag, const char *upstream,
			 const char **stored)
{
	struct arena *a = l->source.arena;
	struct manifest_body m = {};
	struct former_tag former;
	int rc = await_cache_tag_recall(l->source.worker->metadb, a, l->result.package_id, tag,
					upstream, &former);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	m.bytes = former.bytes;
	if ((rc = await_manifest_parse(a, former.media_type, former.algorithm, &m)) < 0)
		return rc;
	rc = l->read_only ? ERR_DENIED : await_lookup_store(l, &m, tag);
	if (rc == ERR_UPSTREAM || rc == -ECANCELED)
		return rc;
	if (rc == 0) {
		*stored = digest_str(a, &m.digest);
		return 0;
	}
	l->result.manifest = m;
	l->result.ref.message = arena_printf(a,
					     "upstream has moved the tag to %s, whose delay "
					     "starts when the cache can store images again",
					     upstream);
	return 0;
}

int await_delay_select(struct lookup *l, const char *tag)
{
	struct manifest_source *s = &l->source;
	struct manifest_body *m = &l->result.manifest;
	const struct manifest_body newest = *m;
	const char *upstream = digest_str(s->arena, &m->digest), *stored = l->query.stored;
	const char *withdrawn = NULL, *examined = "", *target;

	if (may_hold(l) && stored == NULL && l->remote.delay > 0) {
		int rc = await_restore(l, tag, upstream, &stored);

		if (rc < 0)
			return rc;
	}
	l->result.ref.digest = stored;
	if (!may_hold(l) || stored == NULL)
		return stored != NULL && strcmp(stored, upstream) == 0;
	if (l->read_only)
		return 1;
	for (int i = 0; i <= CANDIDATES_MAX; i++) {
		struct reference ref = {.is_digest = true};
		int rc = await_observe(l, tag, upstream, withdrawn, &target);

		if (rc < 0 || strcmp(target, stored) == 0)
			return rc < 0 ? rc : 1;
		if (strcmp(target, examined) == 0)
			return 0;
		*m = newest;
		rc = digest_parse(target, strlen(target), &ref.digest);
		if (rc == 0 && strcmp(target, upstream) != 0)
			rc = await_manifest_resolve(s, &ref, m);
		if (rc == ERR_NOT_FOUND) {
			withdrawn = target;
			continue;
		}
		if (rc < 0 || !l->remote.has_blocks)
			return rc;
		if ((rc = await_store_candidate(l, tag, m)) < 0)
			return rc;
		examined = target;
	}
	return 1;
}

int await_delay_deletion(struct lookup *l, const char *tag)
{
	const char *target = "";
	int rc = may_hold(l) ? await_observe(l, tag, "", NULL, &target) : 0;

	return rc < 0 ? rc : *target == '\0';
}

/* Returns 1 if upstream has the reference, 0 after a 404, or an error as await_fetch does. */
static int await_exists(struct lookup *l, const char *text, struct manifest_body *m)
{
	struct reference ref;
	int rc = reference_parse(l->source.arena, text, strlen(text), &ref);

	if (rc == 0)
		rc = await_manifest_resolve(&l->source, &ref, m);
	if (rc == ERR_NOT_FOUND && l->source.response->status == 404)
		return 0;
	return rc < 0 ? rc : 1;
}

/*
 * The reference is check/TAG@DIGEST, with the digest of a waiting image or none. Each round
 * that finds an image missing takes it out of the tag's history.
 */
static int await_fetch_withdrawals(struct lookup *l)
{
	char *image = arena_strdup(l->source.arena, l->query.reference + strlen(CHECK_PREFIX));
	const char *tag = strsep(&image, "@"), *target;
	struct cached_tag cached = {};
	struct manifest_body m;
	int rc = await_exists(l, tag, &m);

	if (rc < 0)
		return rc;
	l->result.ref.digest = rc == 1 ? digest_str(l->source.arena, &m.digest) : "";
	if (*image != '\0' && strcmp(image, l->result.ref.digest) != 0 &&
	    await_exists(l, image, &m) == 0)
		cached.previous = image;
	l->result.package_id = l->query.package_id;
	for (int i = 0; i <= RETURN_TARGETS_MAX; i++) {
		rc = await_observe(l, tag, l->result.ref.digest, cached.previous, &target);
		if (rc == 0)
			rc = await_cache_tag_upstream(l->source.worker->metadb, l->source.arena,
						      l->query.package_id, tag, &cached);
		if (rc < 0 || *cached.previous == '\0')
			return rc == ERR_NOT_FOUND ? 0 : rc;
		if ((rc = await_exists(l, cached.previous, &m)) != 0)
			break;
	}
	return MIN(rc, 0);
}

int await_delay_check_tag(struct request *rq, int64_t package_id, const char *tag,
			  struct tag_report *report)
{
	struct change_guard *guard = task_caller()->guard;
	struct request pull = *rq;
	struct lookup_result result;
	struct cached_tag cached;
	int rc;

	if (rq->dry_run)
		return 0;
	rc = await_cache_tag_upstream(rq->worker->metadb, rq->arena, package_id, tag, &cached);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	if (report != NULL && report->image == NULL)
		report->image = cached.waiting;
	pull.remote_id = cached.remote_id;
	pull.cache = (typeof(pull.cache)){.name = cached.name};
	pull.permissions.visibility = cached.visibility;
	task_caller()->guard = NULL; /* the lookup may outlive the request */
	rc = await_lookup(&pull,
			  &(struct lookup_query){.reference = arena_printf(
							 rq->arena, CHECK_PREFIX "%s@%s", tag,
							 report != NULL ? report->image : ""),
						 .stored = cached.previous,
						 .package_id = package_id,
						 .unrecorded = true,
						 .await_fetch = await_fetch_withdrawals},
			  &result);
	task_caller()->guard = guard;
	if (rc == 0 && report != NULL)
		report->upstream = result.ref.digest;
	return rc < 0 ? rc : result.error;
}

int await_delay_explain_missing(struct request *rq, const struct digest *digest,
				enum error_code code)
{
	const char *message;

	if (rq->package_id == 0 || rq->cache.hidden ||
	    await_cache_held_gap(rq->worker->metadb, rq->arena, rq->package_id, digest,
				 &message) < 0)
		return 0;
	return reply_error_with(rq, 410, code, NULL, "%s", message);
}
