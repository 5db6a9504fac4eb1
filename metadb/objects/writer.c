/* Calls the functions of storage/bucket_writer.sql. */
#include "metadb/objects/writer.h"

#include <stdio.h>

#include "metadb/core/query.h"
#include "proto/async/task.h"

constexpr int WAIT_STEP_MS = 500;
constexpr int WAIT_KEEPER_MS = 10000; /* for a keeper that has just started */

const char *rival_text(enum rival rival)
{
	if (rival == RIVAL_HOLDS)
		return "another registry with a copy of this database holds the bucket, so "
		       "deletions from the bucket, webhooks, push rules and forge sync are "
		       "suspended here. If this is the copy, set bucket.read_only; otherwise "
		       "stop the other registry permanently. Then run `packhouse adopt` here";
	return "another registry with a copy of this database has used the bucket, so "
	       "deletions from the bucket are suspended. Stop the copy or set bucket.read_only "
	       "there, then run `packhouse adopt` on the registry that keeps the bucket";
}

static void read_state(void *out, struct pg_rows *r, int row)
{
	*(struct writer_state *)out = (struct writer_state){pg_bool(r, row, 0),
							    pg_bool(r, row, 1),
							    pg_bool(r, row, 2),
							    pg_bool(r, row, 3),
							    (enum rival)pg_int(r, row, 4),
							    pg_int(r, row, 5),
							    pg_int(r, row, 6)};
}

int await_writer_state(struct metadb *db, struct writer_state *out)
{
	struct arena *a = arena_new();
	int rc = await_db_row(db, a, DB_READ("SELECT * FROM bucket_writer_state()"), read_state,
			      out);

	arena_free(a);
	return rc;
}

int await_writer_choose(struct metadb *db, bool takes)
{
	return await_db_bool(db, DB_WRITE("SELECT bucket_writer_choose($1)", takes));
}

int await_writer_wait(struct writer_wait *wait, const struct writer_state *state)
{
	int64_t now = clock_now_ms();

	if (wait->started_ms == 0) {
		fputs(WRITER_WAIT_TEXT, stderr);
		wait->started_ms = wait->watched_ms = now;
	}
	if (state->watched)
		wait->watched_ms = now;
	if (now - wait->watched_ms > WAIT_KEEPER_MS ||
	    now - wait->started_ms > WAIT_KEEPER_MS + 4 * state->watch_ms)
		return 0;
	return await_sleep(WAIT_STEP_MS) < 0 ? -ECANCELED : 1;
}
