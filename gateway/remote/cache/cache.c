/* Selects the handler for a request to a cache, and holds what those handlers share. */
#include "gateway/remote/cache/cache.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/registry/handlers.h"
#include "gateway/remote/blob_download.h"
#include "gateway/remote/cache/lookup.h"
#include "gateway/request/worker.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

static const struct {
	int (*ordinary)(struct request *rq);
	int (*cache)(struct request *rq);
} cache_handlers[] = {
	{v2_manifest_get, cache_manifest_get},
	{v2_blob_get, cache_blob_get},
	{v2_tag_list, cache_tag_list},
	{v2_referrers_list, cache_referrers_list},
};

int await_cache_serve(struct request *rq)
{
	for (size_t i = 0; i < countof(cache_handlers); i++)
		if (cache_handlers[i].ordinary == rq->match.route->handler)
			return cache_handlers[i].cache(rq);
	return rq->match.route->handler(rq);
}

void cache_report(struct request *rq, enum cache_result result)
{
	static const struct {
		const char *name;
		enum metric metric;
	} results[] = {
		[CACHE_HIT] = {"hit", M_REMOTE_HIT},
		[CACHE_MISS] = {"miss", M_REMOTE_MISS},
		[CACHE_REVALIDATED] = {"revalidated", M_REMOTE_REVALIDATED},
		[CACHE_STALE] = {"stale", M_REMOTE_STALE},
		[CACHE_RELAYED] = {"relayed", M_REMOTE_RELAYED},
		[CACHE_DELAYED] = {"delayed", M_REMOTE_DELAYED},
	};

	reply_header(rq, "X-Packhouse-Cache", "%s", results[result].name);
	metric_inc(results[result].metric);
}

int await_cache_has_manifest(struct worker *w, struct arena *a, int64_t package_id,
			     const char *digest, struct reference *out)
{
	struct manifest_info m;
	int rc = reference_parse(a, digest, strlen(digest), out);

	if (rc == 0 && package_id != 0)
		rc = await_manifest_find(w->metadb, a, package_id, out, &m);
	if (package_id == 0 || rc == ERR_NOT_FOUND)
		return 0;
	return rc < 0 ? rc : 1;
}

int await_cache_confirm_blob(struct manifest_source *s, const struct digest *digest)
{
	const struct fill_spec spec = {.remote = s->remote,
				       .name = s->name,
				       .digest = *digest,
				       .anonymous = s->anonymous};
	int rc = await_blob_probe(s->worker, s->arena, &spec, &s->response);

	if (rc < 0 || s->response->status == 200)
		return rc;
	return upstream_hides(s->response) ? ERR_NOT_FOUND : upstream_reject(s->response, NULL);
}

/* `digest` is NULL if the package is published, which needs no confirmation of its name. */
static int await_confirm_name(struct manifest_source *s, void *digest)
{
	return digest != NULL ? await_cache_confirm_blob(s, digest) : 0;
}

int await_cache_blob_access(struct request *rq, const struct digest *digest,
			    struct cache_access *out)
{
	struct digest wanted = *digest;
	struct lookup_result result;
	int rc;

	await_lookup_direct(rq, &out->remote, await_confirm_name,
			    rq->permissions.published ? NULL : &wanted, &result);
	if (result.ref.outcome != CACHE_FETCHED)
		return lookup_refuse(rq, &result, BLOB_UNKNOWN);
	if (rq->cache.hidden)
		return auth_refuse_private(rq);
	out->package_id = rq->package_id;
	out->anonymous = result.anonymous;
	out->read_only = rq->cache.read_only || !metadb_adopted(rq->worker->metadb);
	if (rq->permissions.published || out->read_only)
		return 0;
	rc = await_remote_package_create(rq->worker->metadb, &out->remote, rq->cache.name,
					 cache_guards_login(&out->remote) && !result.anonymous,
					 &out->package_id);
	if (rc == -ECANCELED)
		return reply_failure(rq, rc, "creating the package");
	if (rc < 0)
		log_info("relaying a blob whose package cannot be created",
			 "remote=%lld why=\"%s\"", (long long)rq->remote_id, err_text(rc));
	out->read_only = rc < 0;
	return 0;
}
