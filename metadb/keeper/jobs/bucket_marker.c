/*
 * The job that reads and writes the marker and the claim; see metadb/transfer/README.md. Every
 * keeper reads them periodically, and in each round after a failure. One keeper at a time
 * writes. That also tests write access: a gateway requests a write after a failed push.
 */
#include "metadb/keeper/jobs/bucket_marker.h"

#include <string.h>

#include "metadb/objects/state.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"
#include "storage/bucket/probe.h"

constexpr int MARKER_INTERVAL_MS = 60000;

struct marker_job {
	int64_t read_at_ms;
	int64_t adoption; /* that this keeper last read or tried to write */
	bool announced;	  /* its last write succeeded, so other registries can see it */
};

static bool watches(void)
{
	return bucket_writable() && settings()->bucket_watch_time > 0;
}

static int64_t read_interval_ms(void)
{
	return watches() ? settings()->bucket_watch_time / 4 : MARKER_INTERVAL_MS;
}

/* With bucket.read_only, another registry may own the bucket and be ahead of this one. */
static int await_check(struct keeper *k, const struct marker *m, struct bucket_error *error)
{
	struct writer_watch *w = &k->bucket.watch;
	enum rival before = w->state.rival;
	int rc;

	if (!bucket_writable())
		return 0;
	rc = await_writer_check(&k->bucket.transfer, m, true, w, error);
	if (rc < 0)
		return rc;
	if (w->compared)
		keeper_note_position(k, &m->position);
	if (w->state.rival != before && w->state.rival != RIVAL_NONE)
		log_error(rival_text(w->state.rival), "url=%s", settings()->bucket_url);
	else if (w->state.rival != before)
		log_info("the conflict with another registry about the bucket has ended", NULL);
	return w->adopted ? 0 : ERR_NOT_ADOPTED;
}

int await_bucket_confirm(struct keeper *k, struct marker *out)
{
	struct keeper_bucket *b = &k->bucket;
	int64_t started_ms = clock_now_ms();
	struct bucket_error error;
	char quoted[1024];
	int rc = await_marker_read(&b->transfer, true, out, &error);

	b->wrong_marker = rc == ERR_NOT_FOUND || rc == ERR_CONFLICT;
	if (rc == 0)
		rc = await_check(k, out, &error);
	b->sole_until_ms =
		rc == 0 && b->watch.state.sole ? started_ms + 2 * read_interval_ms() : 0;
	if (rc == 0 || rc == ERR_NOT_ADOPTED) {
		if (b->error.reason[0] != '\0')
			log_info("the bucket is usable again", "url=%s",
				 settings()->bucket_url);
		b->usable = true;
		b->error = (struct bucket_error){};
	} else if (rc != -ECANCELED) {
		if (b->usable || b->error.reason[0] == '\0')
			log_error("cannot use the bucket; copying, eviction and deletion are "
				  "suspended until it is usable again",
				  "err=%s",
				  log_quote(quoted, sizeof(quoted), error.reason,
					    strlen(error.reason)));
		b->usable = false;
		b->error = error;
	}
	return rc;
}

/* Returns 1 if this keeper must write. It announces a new adoption at once, so that another
 * copy of the database stops at its next read. */
static int await_update_due(struct keeper *k, const struct marker_job *j)
{
	const struct keeper_bucket *b = &k->bucket;

	if (!b->usable || !bucket_writable() || (!watches() && k->position.adoption == 0))
		return 0;
	if (b->write_error.reason[0] != '\0' || (watches() && !j->announced) ||
	    (b->watch.holds && k->position.adoption > j->adoption))
		return 1;
	return await_bucket_marker_due(k->db, b->watch.holds ? MARKER_INTERVAL_MS
							     : read_interval_ms());
}

/* Writes the marker if this registry holds it, and otherwise the claim. After a failure, the
 * other keepers must try too, or their status would hide it. */
static int await_update(struct keeper *k, struct marker_job *j, struct marker *m)
{
	struct keeper_bucket *b = &k->bucket;
	bool marks = b->watch.holds && k->position.adoption > 0;
	struct wire_pg_position position = b->watch.ours ? m->position : k->position;
	struct bucket_error error;
	char quoted[1024];
	int rc;

	if (!marks && !watches())
		return 0;
	rc = await_writer_token(k->db, m);
	if (rc < 0)
		return rc;
	(void)wire_pg_position_raise(&position, &k->position);
	if (marks)
		m->position = position;
	rc = await_marker_write(&b->transfer, marks ? BUCKET_MARKER_KEY : BUCKET_CLAIM_KEY, m,
				&error);
	/* Another registry can respond only from now on, however long the write took. */
	if (rc == 0 && !j->announced && watches()) {
		b->watch.continues = false;
		j->read_at_ms = 0;
	}
	j->announced = rc == 0;
	if (rc == 0)
		b->write_error = (struct bucket_error){};
	if (rc == 0 || rc == -ECANCELED)
		return 0;
	if (b->write_error.reason[0] == '\0')
		log_warn("cannot update the marker in the bucket", "err=%s",
			 log_quote(quoted, sizeof(quoted), error.reason, strlen(error.reason)));
	b->write_error = error;
	b->watch.continues = false;
	return await_bucket_marker_request(k->db);
}

int await_bucket_marker_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct transfer *t = &k->bucket.transfer;
	struct marker_job *j = job_state(job, sizeof(*j));
	struct marker m;
	bool healthy;
	int due, rc;

	if (t->bucket == NULL) {
		job->delay_ms = BUCKET_JOB_OFF_MS;
		return 0;
	}
	if (read_interval_ms() < 2 * job->delay_ms)
		job->delay_ms = read_interval_ms() / 2 + 50;
	due = await_update_due(k, j);
	healthy = k->bucket.usable && t->marker_expires_ms != 0 &&
		  (!k->adopted || k->bucket.watch.adopted || !bucket_writable()) &&
		  bucket_health(t->bucket).reachable;
	if (due < 0 || (due == 0 && healthy && clock_now_ms() < j->read_at_ms))
		return due;
	j->read_at_ms = clock_now_ms() + read_interval_ms();
	k->bucket.marker_started_ms = clock_now_ms();
	rc = await_bucket_confirm(k, &m);
	if (rc == 0 || rc == ERR_NOT_ADOPTED) {
		rc = due ? await_update(k, j, &m) : 0;
		j->adoption = m.position.adoption;
	} else {
		rc = 0; /* the status reports it */
	}
	k->bucket.marker_started_ms = 0;
	return rc;
}
