/* GET and HEAD /v2/{name}/blobs/{digest} in a cache. A hit is an ordinary pull. */
#include "gateway/auth/pull_policy.h"
#include "gateway/registry/handlers.h"
#include "gateway/remote/blob_download.h"
#include "gateway/remote/cache/blob_miss.h"
#include "gateway/request/worker.h"
#include "gateway/text/etag.h"

constexpr int STORE_WAIT_MS = 20000;

/* A response without a body starts no fill. */
static int await_head(struct blob_miss *m, bool client_has)
{
	struct request *rq = m->rq;
	struct blob_download d = {
		.worker = rq->worker, .arena = rq->arena, .spec = &m->spec, .size = m->size};
	int rc = d.size < 0 ? await_blob_download_head(&d) : 0;

	if (rc == ERR_UPSTREAM)
		return await_blob_miss_fail(m, &d.failure);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the blob upstream");
	if (client_has) {
		cache_report(rq, CACHE_MISS);
		blob_describe(rq, &m->spec.digest);
		return reply(rq, 304);
	}
	m->end = d.size;
	return await_blob_miss_finish(m, CACHE_MISS);
}

/* Sets *access and *out. Returns 0, or the status of an error response. */
static int await_fill_spec(struct request *rq, const struct digest *digest,
			   struct cache_access *access, struct fill_spec *out)
{
	const char *block = NULL;
	int rc, status = await_cache_blob_access(rq, digest, access);

	if (status != 0)
		return status;
	*out = (struct fill_spec){.remote = &access->remote,
				  .name = rq->cache.name,
				  .package_id = access->package_id,
				  .digest = *digest,
				  .anonymous = access->anonymous};
	rc = await_fill_block(rq->worker, rq->arena, out, &block);
	if (rc == 0)
		return block_respond(rq, 0, block);
	if (rc == ERR_NOT_FOUND && out->package_id != 0) { /* a blocked image may lack it */
		struct blob_info blob = {.digest = *digest,
					 .in_doubt = access->remote.has_blocks};

		rc = await_blob_check(rq, out->package_id, &blob, &block);
	}
	if (rc == ERR_DENIED && block != NULL)
		return block_respond(rq, 0, block);
	if (rc == 0 || rc == ERR_NOT_FOUND)
		rc = await_missing_blob_size(rq->worker->metadb, out->package_id, digest,
					     &out->size);
	return rc < 0 ? reply_failure(rq, rc, "looking up the blob") : 0;
}

int await_cache_blob_store(struct request *rq, const struct digest *digest)
{
	struct cache_access access;
	struct fill_spec spec;
	struct fill_result result;
	int rc = await_fill_spec(rq, digest, &access, &spec);

	if (rc != 0)
		return rc;
	spec.deadline_ms = clock_now_ms() + STORE_WAIT_MS;
	return await_fill(rq->worker, rq->arena, &spec, &result) < 0 ? ERR_UNAVAILABLE : 0;
}

static int await_miss(struct request *rq, const struct digest *digest)
{
	struct cache_access *access = arena_alloc(rq->arena, sizeof(*access));
	struct blob_miss m = {.rq = rq};
	bool client_has =
		etag_listed(request_header(rq, "If-None-Match"), digest_str(rq->arena, digest));
	int status = await_fill_spec(rq, digest, access, &m.spec);

	if (status != 0)
		return status;
	m.size = m.spec.size;
	hasher_init(&m.prefix, digest->algorithm);
	if (request_is(rq, METHOD_HEAD) || client_has)
		return await_head(&m, client_has);
	if (!access->read_only)
		status = await_blob_miss_follow(&m);
	return status != 0 ? status : await_blob_miss_relay(&m);
}

int cache_blob_get(struct request *rq)
{
	struct blob_pull pull;
	int rc = await_blob_pull_find(rq, &pull);

	/* A fill also replaces a blob whose replicas were all lost, or that is withdrawn. */
	if (rc == ERR_NOT_FOUND || (rc == 0 && pull.blob.lost))
		return await_miss(rq, &pull.digest);
	if (rc == 0)
		cache_report(rq, CACHE_HIT);
	return await_blob_pull_reply(rq, &pull, rc);
}
