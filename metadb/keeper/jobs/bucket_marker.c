/*
 * The job that reads and updates the marker. Every keeper reads it each minute, and in each
 * round after a failure. Once a minute, one keeper writes the database's position into it.
 * That update also tests write access: a gateway requests it after a failed push.
 */
#include "metadb/keeper/jobs/bucket_marker.h"

#include <string.h>

#include "metadb/cluster/collect.h"
#include "metadb/objects/state.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

#define MARKER_INTERVAL_MS 60000

struct marker_job {
	int64_t read_at_ms;
	int64_t adoption; /* that this keeper last read or tried to write */
};

/* With bucket.read_only, another registry may own the bucket and be ahead of this one. */
static int await_position_check(struct keeper *k, const struct wire_pg_position *p)
{
	struct server_position seen = {p->adoption, p->wal_end, p->gen};
	struct server_status status;
	int rc;

	if (!bucket_writable())
		return 0;
	k->bucket.marker_adoption = p->adoption;
	keeper_note_position(k, p);
	rc = await_server_status(k->db, &seen, &status);
	return rc < 0 ? rc : status.adopted ? 0 : ERR_NOT_ADOPTED;
}

int await_bucket_confirm(struct keeper *k, struct marker *out)
{
	struct keeper_bucket *b = &k->bucket;
	struct bucket_error error;
	char quoted[1024];
	int rc = await_marker_read(&b->transfer, true, out, &error);

	if (rc == 0) {
		rc = await_position_check(k, &out->position);
		b->usable = rc == 0 || rc == ERR_NOT_ADOPTED;
		if (b->error.reason[0] != '\0')
			log_info("the bucket is usable again", "url=%s",
				 settings()->bucket_url);
		b->error = (struct bucket_error){0};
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

/* Returns 1 if this keeper must write its position. It announces a new adoption at once, so
 * that another copy of the database stops at its next read. */
static int await_update_due(struct keeper *k, const struct marker_job *j)
{
	if (!k->bucket.usable || !bucket_writable() || k->position.adoption == 0)
		return 0;
	return k->position.adoption > j->adoption || k->bucket.write_error.reason[0] != '\0'
		       ? 1
		       : await_bucket_marker_due(k->db, MARKER_INTERVAL_MS);
}

/* After a failure, the other keepers must try too, or their status would hide it. */
static int await_update(struct keeper *k, struct marker *m)
{
	struct keeper_bucket *b = &k->bucket;
	struct bucket_error error;
	char quoted[1024];
	int rc;

	(void)wire_pg_position_raise(&m->position, &k->position);
	rc = await_marker_write(&b->transfer, m, &error);
	if (rc == 0)
		b->write_error = (struct bucket_error){0};
	if (rc == 0 || rc == -ECANCELED)
		return 0;
	if (b->write_error.reason[0] == '\0')
		log_warn("cannot update the marker in the bucket", "err=%s",
			 log_quote(quoted, sizeof(quoted), error.reason, strlen(error.reason)));
	b->write_error = error;
	return await_bucket_marker_request(k->db);
}

int await_bucket_marker_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct transfer *t = &k->bucket.transfer;
	struct marker_job *j = job_state(job, sizeof(*j));
	struct marker m;
	bool healthy;
	int due, rc = 0;

	if (t->bucket == NULL) {
		job->delay_ms = BUCKET_JOB_OFF_MS;
		return 0;
	}
	due = await_update_due(k, j);
	healthy = k->bucket.usable && t->marker_expires_ms != 0 &&
		  bucket_health(t->bucket).reachable;
	if (due < 0 || (due == 0 && healthy && clock_now_ms() < j->read_at_ms))
		return due;
	j->read_at_ms = clock_now_ms() + MARKER_INTERVAL_MS;
	k->bucket.marker_started_ms = clock_now_ms();
	if (await_bucket_confirm(k, &m) == 0) {
		rc = due ? await_update(k, &m) : 0;
		j->adoption = m.position.adoption;
	}
	k->bucket.marker_started_ms = 0;
	return rc;
}
