/* Passes the marker and the claim to the database, and obtains tokens from it. */
#include "metadb/keeper/bucket/watch.h"

#include <stdio.h>
#include <string.h>

#include "metadb/cluster/collect.h"
#include "metadb/core/query.h"
#include "proto/async/task.h"
#include "proto/settings/settings.h"

constexpr int PROBE_MS = 30000; /* two reads of a keeper with the default bucket.watch_time */
constexpr int PROBE_STEP_MS = 2000;

static void read_check(void *out, struct pg_rows *r, int row)
{
	*(struct writer_watch *)out = (struct writer_watch){.checked = true,
							    .continues = true,
							    .ours = pg_bool(r, row, 0),
							    .compared = pg_bool(r, row, 1),
							    .holds = pg_bool(r, row, 2)};
}

int await_writer_check(struct transfer *t, const struct marker *m, bool keeper,
		       struct writer_watch *w, struct bucket_error *error)
{
	const struct wire_pg_position *p = &m->position;
	int64_t watch_ms = settings()->bucket_watch_time;
	struct server_position seen = {};
	struct server_status server;
	struct writer_watch next;
	struct marker claim = {};
	int rc = watch_ms > 0 ? await_claim_read(t, &claim, error) : 0;

	if (rc < 0)
		return rc;
	rc = await_db_value(
		t->db,
		DB_WRITE("SELECT * FROM bucket_writer_check(nullif($1, '')::uuid, $2, $3, "
			 "nullif($4, '')::uuid, $5, "
			 "CASE WHEN $6 THEN $7 * interval '1 millisecond' END, $8, $9)",
			 m->token, (int64_t)p->adoption, (int64_t)p->wal_end, claim.token,
			 (int64_t)claim.position.adoption, keeper, watch_ms, (bool)!w->checked,
			 (bool)!w->continues),
		read_check, &next);
	if (rc == 0 && next.compared)
		seen = (struct server_position){p->adoption, p->wal_end, p->gen};
	if (rc < 0 || (rc = await_server_status(t->db, &seen, &server)) < 0 ||
	    (rc = await_writer_state(t->db, &next.state)) < 0)
		return transfer_error(error, rc, "cannot check the marker in %s: %s",
				      settings()->bucket_url, err_text(rc));
	next.adopted = server.adopted;
	next.holds = next.holds && server.adopted;
	*w = next;
	return 0;
}

static void read_token(void *out, struct pg_rows *r, int row)
{
	struct marker *m = out;

	snprintf(m->token, sizeof(m->token), "%s", pg_text(r, row, 0));
	m->position = (struct wire_pg_position){.adoption = pg_int(r, row, 1)};
}

int await_writer_token(struct metadb *db, struct marker *m)
{
	return await_db_value(db, DB_WRITE("SELECT * FROM bucket_token_issue()"), read_token,
			      m);
}

int await_writer_probe(struct transfer *t, bool disputed)
{
	struct marker first, sent, marker, claim;
	struct writer_watch w = {};
	struct bucket_error error;

	if (await_marker_read(t, false, &first, &error) != 0)
		return disputed ? -EBUSY : 0;
	if (await_writer_check(t, &first, false, &w, &error) < 0)
		return -EBUSY;
	if (w.ours && !disputed)
		return 0;
	fputs(WRITER_WAIT_TEXT, stderr);
	sent = first;
	if (await_writer_token(t->db, &sent) < 0 ||
	    await_marker_write(t, BUCKET_CLAIM_KEY, &sent, &error) < 0)
		return -EBUSY;
	for (int waited_ms = 0; waited_ms < PROBE_MS; waited_ms += PROBE_STEP_MS) {
		if (await_sleep(PROBE_STEP_MS) < 0 || await_claim_read(t, &claim, &error) < 0 ||
		    await_marker_read(t, false, &marker, &error) != 0 ||
		    await_writer_check(t, &marker, false, &w, &error) < 0)
			return -EBUSY;
		if (strcmp(claim.token, sent.token) != 0 ||
		    (!w.ours && (strcmp(marker.token, first.token) != 0 ||
				 marker.position.wal_end != first.position.wal_end)))
			return ERR_CONFLICT;
	}
	return 0;
}
