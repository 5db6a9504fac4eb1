/*
 * The caller's right to read the source is looked up as for any pull, its bearer token's limits
 * included. Without `from` only a few packages that have the blob are tried: a search through
 * all packages with a popular base image could cost more than the upload.
 */
#include "gateway/registry/mount.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/worker.h"
#include "metadb/registry/mounts.h"

constexpr int SOURCES_MAX = 8;

static int await_from(struct request *rq, const struct repository_name *source,
		      const struct digest *d)
{
	struct package_target target = auth_target(rq);
	struct actor who = auth_actor(rq);
	int64_t source_id;
	int rc;

	rc = await_auth_readable(rq, source, &source_id, NULL);
	if (rc < 0)
		return rc;
	return await_blob_mount(rq->worker->metadb, &who, &target, source_id, d);
}

int await_mount(struct request *rq, const struct digest *d)
{
	const char *from = request_query(rq, "from");
	struct repository_name source[SOURCES_MAX];
	int rc, count = 1;

	if (from == NULL)
		count = await_blob_sources(rq->worker->metadb, rq->arena, d, rq->namespace_id,
					   source, SOURCES_MAX);
	else if (repository_parse(rq->arena, from, strlen(from), source) < 0)
		return ERR_NOT_FOUND;
	rc = count < 0 ? count : ERR_NOT_FOUND;
	for (int i = 0; i < count && rc == ERR_NOT_FOUND; i++)
		rc = await_from(rq, &source[i], d);
	return rc;
}
