/* Counts remotes by state, the packages that rules fail to copy, and conflicting tags. */
#include "metadb/remotes/gauges.h"

#include "metadb/core/query.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"

constexpr int INTERVAL_MS = 5000;

/* In the order of enum remote_state, followed by the failing packages and the conflicts. */
static const enum metric gauges[] = {
	M_KEEPER_REMOTES_OK,	   M_KEEPER_REMOTES_UNREACHABLE, M_KEEPER_REMOTES_UNAUTHORIZED,
	M_KEEPER_REMOTES_LIMITED,  M_KEEPER_REMOTES_REFUSED,	 M_KEEPER_REMOTE_FAILING,
	M_KEEPER_REMOTE_CONFLICTS,
};

/* Without rows, it resets the gauges. */
static void set_gauges(void *, struct pg_rows *r, int row)
{
	for (int i = 0; i < (int)(countof(gauges)); i++)
		metric_set(gauges[i], r != NULL ? pg_int(r, row, i) : 0);
}

int await_remote_gauges_update(struct metadb *db, bool any_remote)
{
	static int64_t due_ms;
	struct arena *a;
	int rc;

	if (!any_remote)
		set_gauges(NULL, NULL, 0);
	if (!any_remote || clock_now_ms() < due_ms)
		return 0;
	due_ms = clock_now_ms() + INTERVAL_MS;
	a = arena_new();
	/* An idle remote keeps its last state, which must not keep an alert firing. */
	rc = await_db_row(
		db, a,
		DB_READ("SELECT count(*) FILTER (WHERE state = 0), "
			"count(*) FILTER (WHERE state = 1), count(*) FILTER (WHERE state = 2), "
			"count(*) FILTER (WHERE state = 3), count(*) FILTER (WHERE state = 4), "
			"(SELECT count(*) FROM remote r "
			"JOIN remote_job j ON j.remote_id = r.id "
			"WHERE r.active AND r.mode <> 1 AND j.message IS NOT NULL), "
			"(SELECT count(*) FROM remote r "
			"JOIN rule_tag t ON t.remote_id = r.id WHERE r.active AND t.conflict) "
			"FROM remote WHERE active AND greatest(reported_at, rests_until) "
			"> now() - interval '15 minutes'"),
		set_gauges, NULL);
	arena_free(a);
	return rc;
}

int await_disabled_remotes_report(struct metadb *db)
{
	struct arena *a = arena_new();
	const char *details;
	int rc = await_db_text(db, a, DB_READ("SELECT remotes_disabled()"), &details);

	if (rc == 0)
		problem_set(PROBLEM_REMOTE_DISABLED, details);
	arena_free(a);
	return rc;
}
