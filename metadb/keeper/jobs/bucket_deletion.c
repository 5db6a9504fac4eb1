/* The job that deletes dead objects from the bucket, and then their rows. */
#include <string.h>

#include "metadb/core/modes.h"
#include "metadb/keeper/jobs/bucket_marker.h"
#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

constexpr int BATCH = 256;
constexpr int DELETE_TASKS = 16;

struct deletion {
	struct keeper *keeper;
	struct dead_object *object;
	bool attempted[BATCH];
	/* of the objects that are gone */
	int64_t id[BATCH], dead_us[BATCH];
	size_t deleted;
};

static bool may_delete(struct keeper *k)
{
	return k->adopted && mode_seen(k->db) == MODE_NORMAL &&
	       clock_now_ms() < k->bucket.sole_until_ms;
}

static int await_delete(void *arg, struct arena *, size_t i)
{
	struct deletion *d = arg;
	struct keeper *k = d->keeper;
	const struct dead_object *o = &d->object[i];
	struct bucket_error error;
	int rc = 0;

	if (!may_delete(k))
		return 0;
	d->attempted[i] = true;
	if (o->multipart[0] != '\0')
		rc = await_bucket_multipart_abort(k->bucket.transfer.bucket, o->key,
						  o->multipart, &error);
	if (rc == 0)
		rc = await_bucket_delete(k->bucket.transfer.bucket, o->key, &error);
	if (rc < 0) {
		(void)!await_object_release(k->db, o->id, k->lease.incarnation, error.reason,
					    -1);
		return rc; /* the failed object now waits, so the next batch gets past it */
	}
	d->id[d->deleted] = o->id;
	d->dead_us[d->deleted++] = o->dead_us;
	return 0;
}

/* Returns the number of rows removed. */
static int await_delete_batch(struct deletion *d, size_t count)
{
	struct keeper *k = d->keeper;
	struct marker m;
	int rc = await_bucket_confirm(k, &m), removed = 0;

	if (rc == 0)
		rc = await_parallel(k->loop, "object deletion", DELETE_TASKS, count,
				    await_delete, d);
	if (d->deleted > 0) {
		await_failpoint(FP_BUCKET_DELETED);
		removed = await_objects_forget(k->db, d->id, d->dead_us, d->deleted);
	}
	if (removed > 0)
		log_info("garbage collection deleted objects from the bucket", "objects=%d",
			 removed);
	for (size_t i = 0; i < count && removed >= 0; i++)
		if (!d->attempted[i] &&
		    await_object_release(k->db, d->object[i].id, k->lease.incarnation, NULL,
					 -1) < 0)
			break;
	return rc < 0 && rc != ERR_NOT_ADOPTED ? rc : removed;
}

int await_bucket_deletion_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct object_claimant by = {k->lease.incarnation, k->bucket.running, BUCKET_TASKS_MAX};
	struct deletion d = {.keeper = k};
	struct arena *a;
	int rc;

	if (!bucket_writable())
		job->delay_ms = BUCKET_JOB_OFF_MS;
	if (!may_delete(k))
		return 0;
	a = arena_new();
	rc = await_objects_claim_dead(k->db, a, &by, settings()->keeper_trash_window, BATCH,
				      &d.object);
	if (rc > 0)
		rc = await_delete_batch(&d, (size_t)rc);
	arena_free(a);
	return rc < 0 ? rc : rc == BATCH;
}
