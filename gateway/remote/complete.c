/* A client that already has some layers never requests them, but the cache needs all of them to
 * serve the image while upstream is down. */
#include "gateway/remote/complete.h"

#include "gateway/remote/fill.h"
#include "gateway/remote/manifest_store.h"

struct completion {
	struct job_run *run;
	const struct missing_content *blobs;
};

static int await_fetch_blob(void *arg, struct arena *a, size_t i)
{
	const struct completion *c = arg;
	struct job_run *run = c->run;
	struct fill_spec spec = {.remote = &run->remote,
				 .name = run->job.name,
				 .package_id = c->blobs[i].package_id,
				 .digest = c->blobs[i].digest,
				 .size = c->blobs[i].size,
				 .job = true};
	struct fill_result fill = {};
	int rc = await_fill(run->worker, a, &spec, &fill);

	run->result.copied_size += (int64_t)fill.transferred;
	if (fill.absent && c->blobs[i].foreign)
		return await_foreign_layer_absent(run->worker->metadb, &c->blobs[i]);
	if (rc < 0 && fill.message != NULL)
		run->result.failure = arena_strdup(run->arena, fill.message);
	return rc;
}

/* Stores a child of the job's index, under the rules of a client's request for its digest. */
static int await_fetch_image(struct job_run *run, struct arena *a,
			     const struct missing_content *image)
{
	struct manifest_source source = {.worker = run->worker,
					 .arena = a,
					 .remote = &run->remote,
					 .name = run->job.name,
					 .job = true};
	struct package package;
	int rc = await_package_get(run->worker->metadb, a, image->package_id, &package);

	if (rc < 0)
		return rc;
	source.anonymous =
		package.visibility != VISIBILITY_PRIVATE && cache_guards_login(&run->remote);
	rc = await_manifest_cache_digest(&source, &image->digest);
	if ((rc == ERR_UPSTREAM || rc == ERR_NOT_FOUND) && source.response->message != NULL)
		run->result.failure = arena_strdup(run->arena, source.response->message);
	return rc;
}

int await_complete_image(struct job_run *run)
{
	struct metadb *db = run->worker->metadb;
	struct completion c = {.run = run};
	int count, rc, failed = 0;
	const struct missing_content *images =
		await_missing_images(db, run->arena, &run->job, &count);

	/* A child that cannot be fetched does not keep the other platforms incomplete. */
	for (int i = 0; i < count; i++) {
		struct arena *a = arena_new();

		rc = await_fetch_image(run, a, &images[i]);
		arena_free(a);
		if (rc == -ECANCELED)
			return rc;
		if (rc < 0)
			failed = rc;
	}
	if (count >= 0)
		c.blobs = await_missing_blobs(db, run->arena, &run->job, &count);
	rc = count < 0 ? count : await_job_items(run, (size_t)count, await_fetch_blob, &c);
	return rc < 0 ? rc : failed;
}
