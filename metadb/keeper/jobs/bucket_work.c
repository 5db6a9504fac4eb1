/*
 * The job that claims due objects and starts a task for each, up to bucket.tasks. A task copies
 * an object that is not stored, and passes any other to await_object_tend().
 */
#include <string.h>

#include "metadb/keeper/jobs/bucket_marker.h"
#include "metadb/objects/objects.h"
#include "metadb/transfer/copy.h"
#include "proto/async/log_ratelimit.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

constexpr int QUEUE_LENGTH = 256; /* objects that wait to be copied and are due */
constexpr int POLL_MS = 1000;
/* limits the requests to a bucket that refuses all of them */
constexpr int FAILURE_PAUSE_MS = 100;

struct slot {
	struct work *work;
	struct task *task; /* NULL: the slot is free */
	struct due_object object;
};

struct work {
	struct keeper *keeper;
	struct slot slot[BUCKET_TASKS_MAX];
	struct waiter *waiter; /* of the job, while it waits for a task to end */
	int64_t enqueue_at_ms;
};

static int await_copy(struct transfer *t, const struct due_object *o,
		      struct bucket_error *error)
{
	char etag[BUCKET_ETAG_MAX];
	int rc = await_marker_check(t, error);

	if (rc == 0)
		rc = await_copy_object(t, &(struct copy_target){o->id, o->key, o->gen}, o->size,
				       &o->digest, etag, error);
	if (rc == 0)
		rc = await_object_stored(t->db, o->id, o->key, o->size, etag);
	return rc < 0 ? rc : 0;
}

/* An object that was imported in place cannot be written, so the blob gets another one. */
static int await_replace(struct keeper_bucket *b, const struct due_object *o,
			 struct bucket_error *error)
{
	int rc = await_verify_chunks(&b->transfer, o->key, o->size, &o->digest, error);

	return rc < 0 ? rc : await_object_replace(b->transfer.db, b->incarnation, o);
}

/*
 * If a damaged object cannot be written again, it is read again, because the store may have
 * recovered. A later run notices if a concurrent change has kept the result from being
 * recorded.
 */
static int await_store_again(struct keeper_bucket *b, const struct due_object *o,
			     struct object_outcome *out)
{
	bool imported = o->key[0] == '/';
	int rc = imported ? await_replace(b, o, &out->error)
			  : await_copy(&b->transfer, o, &out->error);

	if (imported || rc < 0)
		out->again_ms = POLL_MS;
	return rc < 0 && rc != -ECANCELED && await_object_recovered(b, o) ? 0 : rc;
}

static void log_failure(const struct due_object *o, const char *error)
{
	static struct log_ratelimit limit;
	unsigned suppressed;
	char quoted[1024];

	if (log_ratelimit_allow(&limit, &suppressed))
		log_warn("an operation on a bucket object failed and will be retried",
			 "digest=%s tries=%d suppressed=%u err=%s",
			 digest_text(&o->digest, (char[DIGEST_TEXT_MAX]){}), o->tries + 1,
			 suppressed, log_quote(quoted, sizeof(quoted), error, strlen(error)));
}

static void await_process(struct keeper *k, const struct due_object *o)
{
	struct object_outcome outcome = {.again_ms = -1};
	const char *error = NULL;
	int rc;

	if (o->gen == 0)
		rc = transfer_error(&outcome.error, ERR_NOT_FOUND, "no blob refers to %s",
				    o->key);
	else if (o->stored || o->cold || o->lost)
		rc = await_object_tend(&k->bucket, o, &outcome);
	else if (o->used_us != 0) /* it was stored before */
		rc = await_store_again(&k->bucket, o, &outcome);
	else
		rc = await_copy(&k->bucket.transfer, o, &outcome.error);
	if (rc == -ECANCELED)
		return;
	if (rc < 0) {
		error = outcome.error.reason[0] != '\0' ? outcome.error.reason : err_text(rc);
		log_failure(o, error);
	}
	/* If this fails, the claim remains and this keeper takes the object again. */
	if (await_object_release(k->db, o->id, k->lease.incarnation, error, outcome.again_ms) <
		    0 ||
	    rc < 0)
		(void)!await_sleep(FAILURE_PAUSE_MS);
}

static void TASK_ENTRY object_task(void *arg)
{
	struct slot *s = arg;
	struct work *w = s->work;

	await_process(w->keeper, &s->object);
	w->keeper->bucket.running[s - w->slot] = 0;
	s->task = NULL;
	if (w->waiter != NULL)
		waiter_done(w->waiter, 0);
	w->waiter = NULL;
}

static int free_slots(const struct work *w)
{
	int n = 0;

	for (int i = 0; i < settings()->bucket_tasks; i++)
		n += w->slot[i].task == NULL;
	return n;
}

/* Returns the number of tasks started. */
static int await_start_tasks(struct work *w, bool copy, int most)
{
	struct keeper *k = w->keeper;
	struct object_claimant by = {k->lease.incarnation, k->bucket.running, BUCKET_TASKS_MAX};
	struct arena *a = arena_new();
	struct due_object *due;
	int n = await_objects_claim(k->db, a, &by, copy, most, &due), started = 0;

	for (int i = 0; started < n && !k->stopping; i++) {
		struct slot *s = &w->slot[i];

		if (s->task != NULL)
			continue;
		*s = (struct slot){w, task_spawn(k->loop, "object", NULL, object_task, s),
				   due[started]};
		if (s->task == NULL)
			break;
		k->bucket.running[i] = due[started++].id;
	}
	arena_free(a);
	return n < 0 ? n : started;
}

static void cancel_tasks(void *state)
{
	struct work *w = state;

	for (int i = 0; i < BUCKET_TASKS_MAX; i++)
		if (w->slot[i].task != NULL)
			task_cancel(w->slot[i].task);
}

int await_bucket_work_job(struct job *job)
{
	struct keeper *k = job->keeper;
	bool copy = bucket_writable() && bucket_mode() != BUCKET_DRAIN;
	struct waiter ended;
	struct work *w;
	int wanted, rc = 0;

	if (bucket_mode() == BUCKET_NONE)
		job->delay_ms = BUCKET_JOB_OFF_MS;
	if (!k->bucket.usable)
		return 0;
	w = job_state(job, sizeof(*w));
	w->keeper = k;
	job->stop = cancel_tasks;
	if (copy && clock_now_ms() >= w->enqueue_at_ms) {
		rc = await_objects_enqueue(k->db, QUEUE_LENGTH);
		w->enqueue_at_ms = clock_now_ms() + (rc > 0 ? POLL_MS / 10 : POLL_MS / 2);
	}
	wanted = free_slots(w);
	if (rc >= 0 && wanted > 0)
		rc = await_start_tasks(w, copy, wanted);
	if (rc < 0 || (rc == 0 && free_slots(w) == settings()->bucket_tasks))
		return rc;
	if (rc == wanted && free_slots(w) > 0)
		return 1;
	waiter_init(&ended);
	w->waiter = &ended;
	rc = task_wait(&ended, "work on an object", POLL_MS);
	w->waiter = NULL;
	return rc == -ECANCELED ? rc : 1;
}
