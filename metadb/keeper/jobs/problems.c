/* Reports the problems that no other job observes, and exports the whole list as a metric and
 * as webhook events. */
#include <string.h>

#include "metadb/cluster/storage_state.h"
#include "metadb/core/modes.h"
#include "metadb/core/query.h"
#include "metadb/hooks/hooks.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/problems/events.h"
#include "metadb/problems/list.h"
#include "metadb/remotes/gauges.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"
#include "storage/client/admin.h"

constexpr int REMOTES_MS = 45000;
constexpr int NOTICES_MS = 15000;

struct problems_job {
	int64_t settled_ms; /* by then, a new keeper has heard from PostgreSQL and the daemons
			     */
	int64_t remotes_due_ms;
	int64_t accounts_due_ms;
	int64_t notices_due_ms, notices_cursor;
	int64_t watched_ms; /* when `heads` was first read after a start or a pause; 0: not yet
			     */
	json_t *heads;	    /* when each line of await_queue_heads() first appeared */
	json_t *list;	    /* of the last round, or NULL */
	bool brief;	    /* this round skips the expensive queries */
	bool connected;	    /* PostgreSQL has been reachable */
};

static int await_check_partitions(struct keeper *k, struct arena *a)
{
	bool all_in_bucket =
		k->bucket.usable && metric_value(M_KEEPER_BUCKET_WAITING_BLOBS) == 0;
	struct storage_state s = {};

	if (k->figures.nodes_alive < k->figures.nodes && !all_in_bucket) {
		int rc = await_storage_state(k->db, a, &s);
		const struct cluster_view *view = map_watch_view(k->cluster.map);

		if (rc < 0)
			return rc;
		/* The heartbeats are outdated if this keeper could not write them. */
		for (size_t i = 0; i < s.nodes; i++)
			s.node[i].reachable |= store_node_up(k->cluster.store, s.node[i].id);
		if (view != NULL)
			storage_state_count(&s, a, &view->map);
	}
	problem_set(PROBLEM_LAYERS_UNAVAILABLE,
		    s.under_replicated[0] == 0
			    ? NULL
			    : arena_printf(a, "%u of %d partitions have no reachable replica",
					   s.under_replicated[0], PARTITIONS));
	return 0;
}

static void free_state(void *state)
{
	json_decref(((struct problems_job *)state)->heads);
	json_decref(((struct problems_job *)state)->list);
}

/* Reports the jobs that fail, and those that succeed without advancing. */
static int await_check_jobs(struct keeper *k, struct problems_job *j)
{
	struct arena *a = arena_new();
	const char *lines = jobs_describe_failures(k->jobs, a);
	json_t *rows = NULL, *row, *heads = json_object();
	bool paused = !k->reachable || !k->adopted || mode_seen(k->db) != MODE_NORMAL;
	bool skip = paused || (j->brief && json_object_size(j->heads) == 0);
	int rc = skip ? 0 : await_queue_heads(k->db, a, &rows);
	int64_t now_ms = clock_now_ms();
	/* Some jobs run only at this interval. */
	int64_t limit_ms =
		settings()->keeper_stall_timeout + settings()->keeper_downloads_interval;
	bool undecided = paused; /* the jobs may have been stalled before a start or a pause */
	size_t i;

	j->watched_ms = paused ? 0 : j->watched_ms ?: now_ms;
	json_array_foreach(rows, i, row) {
		const char *head = row_text(row, "head");
		json_t *known = json_object_get(j->heads, head);
		int64_t since_ms = known != NULL ? json_integer_value(known) : now_ms;

		undecided |= since_ms == j->watched_ms;
		json_object_set_new(heads, head, json_integer(since_ms));
		if (now_ms - since_ms >= limit_ms)
			lines = arena_printf(a, "%s%s for %lld s\n", lines, head,
					     (long long)(now_ms - since_ms) / 1000);
	}
	json_decref(j->heads);
	j->heads = heads;
	if (undecided && *lines == '\0')
		problem_set_undecided(PROBLEM_KEEPER_JOB_FAILING);
	else
		problem_set(PROBLEM_KEEPER_JOB_FAILING, lines);
	arena_free(a);
	return rc;
}

static int await_check_accounts(struct keeper *k, struct problems_job *j, struct arena *a)
{
	json_t *row;
	int rc = await_db_object(k->db, a,
				 DB_READ("SELECT *, claim_exclusions_stored() AS exclusions, "
					 "issuer_rule_problems() AS issuer_rules "
					 "FROM account_review()"),
				 &row);

	if (rc < 0)
		return rc;
	problem_set(PROBLEM_SIGN_INS_DUE, row_text(row, "due"));
	problem_set(PROBLEM_SIGN_IN_LIMIT_NEAR, row_text(row, "near"));
	problem_set(PROBLEM_OWNERS_INACTIVE, row_text(row, "ownerless"));
	problem_set(PROBLEM_USERS_OUTSIDE_CREATION_RULE, row_text(row, "unmatched"));
	problem_set(PROBLEM_CLAIM_EXCLUSION_IGNORED, row_text(row, "exclusions"));
	problem_set(PROBLEM_ISSUER_RULES_TOO_WIDE, row_text(row, "issuer_rules"));
	j->accounts_due_ms = clock_now_ms() + row_int(row, "pause_ms");
	return 0;
}

static int await_check(struct keeper *k, struct problems_job *j)
{
	struct arena *a = arena_new();
	int rc = clock_now_ms() >= j->settled_ms ? await_check_partitions(k, a) : 0;

	if (settings()->database_pooled && *settings()->database_direct_url == '\0')
		problem_set(PROBLEM_DIRECT_URL_MISSING,
			    "a keeper has database.pooled, but no database.direct_url");
	problem_set(PROBLEM_DISK_FULL,
		    node_registry_describe(k->registry, a, WIRE_FULL, "has no space left"));
	problem_set(PROBLEM_DISK_RESERVE_MISSING,
		    node_registry_describe(k->registry, a, WIRE_NO_RESERVE,
					   "can fill the database's disk"));
	problem_set(PROBLEM_BUCKET_CREDENTIALS_UNREADABLE,
		    bucket_key_file_reload(k->bucket.transfer.bucket));
	problem_set(PROBLEM_BUCKET_SAS_EXPIRING, bucket_sas_warning(k->bucket.transfer.bucket));
	if (!k->figures.any_remote) {
		problem_set(PROBLEM_REMOTE_DISABLED, NULL);
	} else if (rc == 0 && clock_now_ms() >= j->remotes_due_ms) {
		j->remotes_due_ms = clock_now_ms() + REMOTES_MS;
		rc = await_disabled_remotes_report(k->db);
	}
	if (rc == 0 && !j->brief && clock_now_ms() >= j->accounts_due_ms)
		rc = await_check_accounts(k, j, a);
	arena_free(a);
	return rc;
}

static int await_announce(struct keeper *k, struct problems_job *j, const json_t *list)
{
	int rc = j->brief ? 0 : await_problems_announce(k->db, list);

	if (rc < 0 || clock_now_ms() < j->notices_due_ms)
		return rc;
	rc = await_account_problems_announce(k->db, &j->notices_cursor);
	if (j->notices_cursor == 0)
		j->notices_due_ms = clock_now_ms() + NOTICES_MS;
	return rc;
}

static int await_list(struct job *job, struct problems_job *j, json_t **list)
{
	int rc = 0;

	if (j->brief)
		*list = json_incref(j->list);
	else
		rc = await_problem_list(job->keeper->db, list);
	if (json_array_size(json_object_get(*list, "problems")) !=
	    json_array_size(json_object_get(j->list, "problems")))
		jobs_note_activity(job->keeper->jobs, "change in the number of problems");
	return rc;
}

static int64_t count_of(const json_t *list, const char *code)
{
	const json_t *entry = problem_list_find(list, code);

	return entry == NULL || json_is_true(json_object_get(entry, "dismissed"))
		       ? 0
		       : row_int(entry, "count");
}

/* While the database is unavailable, the other codes keep their values, and alerts their state.
 */
int await_problems_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct problems_job *j = job_state(job, sizeof(*j));
	json_t *list = NULL;
	int listed, rc;
	bool commits;

	if (j->settled_ms == 0)
		j->settled_ms = clock_now_ms() + settings()->keeper_heartbeat_timeout;
	j->connected |= k->reachable;
	j->brief = job_may_skip(job) && j->list != NULL;
	job->cleanup = free_state;
	job_record_failure(job, await_check_jobs(k, j));
	rc = k->reachable ? await_check(k, j) : 0;
	listed = metadb_up(k->db, NULL) && !k->stopping ? await_list(job, j, &list)
							: ERR_UNAVAILABLE;
	commits = listed >= 0 &&
		  count_of(list, problem_catalog[PROBLEM_DATABASE_WRITE_FAILED].code) == 0;
	if (!commits)
		jobs_forget_failures(k->jobs);
	else if (clock_now_ms() >= j->settled_ms)
		job_record_failure(job, await_announce(k, j, list));
	if (commits)
		job_record_failure(job, await_hooks_heartbeat(k->db, list));
	for (enum problem p = 0; p < PROBLEM_COUNT && listed == 0; p++)
		metric_set((enum metric)(M_PROBLEM_DATABASE_UNAVAILABLE + p),
			   count_of(list, problem_catalog[p].code));
	if (!k->stopping && (j->connected || clock_now_ms() >= j->settled_ms))
		metric_set(M_PROBLEM_DATABASE_UNAVAILABLE, listed < 0);
	json_decref(j->list);
	j->list = list;
	if (!metadb_up(k->db, NULL) || (!k->reachable && clock_now_ms() < j->settled_ms))
		job->delay_ms = 500;
	return rc < 0 || k->stopping ? rc : listed;
}

static_assert(PROBLEM_DATABASE_UNAVAILABLE == 0, "the metrics are indexed from this one");
