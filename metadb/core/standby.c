/*
 * Polls the standby's lag and identity. Each lookup on the standby also reads the lag itself,
 * because another connection may lead to another server. The polled lag is its lower bound:
 * while the data does not advance, it grows with this process's monotonic clock, whatever the
 * standby's clock says.
 */
#include "metadb/core/standby.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metadb/core/metadb_private.h"
#include "metadb/pg/lineage.h"
#include "metadb/pg/poller.h"
#include "metadb/pg/servers.h"
#include "proto/problems/problems.h"

constexpr int PAUSE_MS = 2000;
constexpr int RECONNECT_MS = 10000;
/* Well above the intervals of this poll and of the keeper's heartbeat. */
constexpr int TOLERATED_LAG_MS = 30000;

struct standby_watch {
	struct metadb *db;
	struct poller *poller;
	int64_t data_time; /* standby_data_time(), in microseconds */
	bool migrated;
	bool writable;
	bool foreign;
	int64_t reconnect_due_ms;
};

static void bind_poll(void *arg, struct arena *a, struct pg_stmt *stmt)
{
	const struct standby_watch *w = arg;

	pg_stmt_init(&stmt[0], a,
		     "SELECT uuid::text, (" SCHEMA_VERSION_SQL
		     "), pg_is_in_recovery(), coalesce((j ->> 'adoption')::bigint, 0), "
		     "j ->> 'superseded_by' IS NOT NULL FROM cluster c, to_jsonb(c) j");
	/* An older schema lacks the function. */
	pg_stmt_init(&stmt[1], a,
		     w->migrated ? PG_STANDBY_LAG_SQL
			     ", (extract(epoch FROM standby_data_time()) * 1e6)::bigint, "
			     "EXISTS (SELECT FROM cluster_map)"
				 : "SELECT -1::bigint, 0, false");
}

static void update_lag(struct standby_watch *w, int64_t lag_ms, int64_t data_time)
{
	struct pg_router *r = &w->db->router;
	int64_t now = clock_now_ms();

	if (lag_ms >= 0 && data_time == w->data_time)
		lag_ms = MAX(lag_ms, r->standby_lag_ms + now - r->standby_read_ms);
	w->data_time = data_time;
	r->standby_lag_ms = lag_ms;
	r->standby_read_ms = now;
}

static int take(void *arg, struct pg_rows *rows)
{
	struct standby_watch *w = arg;
	struct metadb *db = w->db;
	const struct pg_lineage *l = pg_pool_lineage(db->pool);
	bool was_migrated = w->migrated;

	w->foreign = db->cluster_uuid[0] != '\0' &&
		     strcmp(db->cluster_uuid, pg_text(&rows[0], 0, 0)) != 0;
	w->migrated = pg_int(&rows[0], 0, 1) >= db->schema_needed;
	w->writable = !pg_bool(&rows[0], 0, 2);
	db->router.standby_rejected =
		w->foreign || pg_bool(&rows[0], 0, 4) ||
		pg_int(&rows[0], 0, 3) < (l->restored_adoption ?: l->latest.adoption);
	/* The URL may now lead to another server. Until a primary is found, this one is needed.
	 */
	if ((db->router.standby_rejected || (w->writable && pg_pool_up(db->pool, NULL))) &&
	    clock_now_ms() >= w->reconnect_due_ms) {
		w->reconnect_due_ms = clock_now_ms() + RECONNECT_MS;
		pg_pool_reconnect(db->router.standby, "the server does not follow the primary");
	}
	update_lag(w, pg_int(&rows[1], 0, 0), pg_int(&rows[1], 0, 1));
	/* A standby that has the registry's data gives way only to a primary that has it too.
	 */
	pg_pool_require_cluster(db->pool,
				pg_bool(&rows[1], 0, 2) && !db->router.standby_rejected
					? db->cluster_uuid
					: NULL);
	if (w->migrated && !was_migrated)
		poller_now(w->poller);
	return 0;
}

static int64_t pause_ms(void *)
{
	return PAUSE_MS;
}

static const struct poller_kind kind = {
	.what = "the standby's lag",
	.server = POLL_STANDBY,
	.count = 2,
	.bind = bind_poll,
	.take = take,
	.pause = pause_ms,
};

struct standby_watch *standby_watch_new(struct metadb *db)
{
	struct standby_watch *w = xmalloc(sizeof(*w));

	*w = (struct standby_watch){.db = db};
	db->router.standby_lag_ms = -1;
	db->router.tolerated_lag_ms = MIN(TOLERATED_LAG_MS, db->standby_max_lag_ms);
	w->poller = poller_new(db->loop, &db->router, &kind, w);
	return w;
}

void standby_watch_free(struct standby_watch *w)
{
	if (w == NULL)
		return;
	poller_free(w->poller);
	free(w);
}

void metadb_require_cluster(struct metadb *db, const char *uuid)
{
	pg_pool_require_cluster(db->pool, uuid);
}

void metadb_standby(const struct metadb *db, struct standby_state *out)
{
	const struct standby_watch *w = db->standby_watch;
	const struct pg_router *r = &db->router;

	*out = (struct standby_state){.configured = w != NULL, .lag_ms = -1};
	if (w == NULL)
		return;
	out->connected = pg_pool_up(r->standby, NULL);
	out->in_use = out->connected && pg_router_reader(r) == r->standby;
	out->fallback = out->in_use && pg_pool_unreachable(r->primary);
	if (r->standby_lag_ms >= 0)
		out->lag_ms = r->standby_lag_ms + clock_now_ms() - r->standby_read_ms;
	if (pg_pool_unreachable(r->standby))
		out->error = pg_pool_error(r->standby);
	else if (w->foreign)
		out->error = "it holds the database of another registry";
	else if (r->standby_rejected)
		out->error = "it does not follow the latest primary";
	else if (poller_failed(w->poller))
		out->error = "queries fail; check that the URL names the registry's database";
	else if (r->standby_read_ms != 0 && !w->migrated)
		out->error = "its schema is older than this gateway needs";
	else if (w->writable)
		out->error = "it is not in recovery, so it is a primary and no standby";
}

void metadb_report_read_standbys(const struct metadb *db)
{
	char details[PROBLEM_DETAILS_MAX] = "";

	for (int i = 0; i < db->router.reader_count; i++) {
		const char *why = read_standby_error(db->router.reader[i]);
		size_t len = strlen(details);

		if (why != NULL)
			snprintf(details + len, sizeof(details) - len,
				 "%scannot use standby %d (%s) of database.read_urls: %s",
				 len > 0 ? "\n" : "", i + 1,
				 pg_pool_address(read_standby_pool(db->router.reader[i])), why);
	}
	problem_set(PROBLEM_READ_STANDBY_UNUSED, details);
}

bool await_metadb_primary(struct metadb *db)
{
	return await_pg_primary(&db->router);
}
