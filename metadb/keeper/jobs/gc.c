/*
 * The keeper's garbage collection, and beside it a task that does what rules of retention say.
 * Each step is an independent batch; after a full batch the next one follows at once, otherwise
 * the task sleeps. While the registry is read-only or in maintenance nothing is deleted.
 *
 * A purge asks the nodes that may have the chunks of dead generations to delete them, and then
 * deletes their rows, even if a node did not acknowledge. Its partitions are then due for
 * comparison, which finds the chunks to be garbage once the node is back. A replica on any
 * other node is a new stray, which also causes a comparison (replication/strays.h).
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metadb/cluster/collect.h"
#include "metadb/cluster/partitions.h"
#include "metadb/cluster/storage_state.h"
#include "metadb/core/modes.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/retention/owner_runs.h"
#include "metadb/retention/run.h"
#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

constexpr int PURGE_TASKS = 8;
/* how often old comparisons are looked for, and the disks noted */
constexpr int AGE_MS = 60000;
constexpr int AGE_BATCH = 256;
constexpr int AUDIT_MS = 600000;    /* between two walks over the beginning of the audit log */
constexpr int TOKENS_MS = 21600000; /* between two passes over all tokens */

/* What is not done in each round: when the next time is, and where it goes on. */
struct seldom {
	int64_t age_at;
	int64_t audit_at;
	int64_t audit_past; /* await_audit_expire() */
	int64_t tokens_at;
	int64_t tokens_past; /* await_tokens_expire() */
};

struct purge_round {
	struct keeper *keeper;
	struct purge purge;
	uint16_t *node;
};

static bool may_have(const struct keeper *k, uint16_t node, const bool *strays, unsigned part)
{
	const struct cluster_map *map = &map_watch_view(k->cluster.map)->map;

	for (unsigned i = 0; i < map->replicas + MAP_SPARES; i++)
		if (map_row(map, part)[i] == node)
			return true;
	return strays[part];
}

static int await_purge_node(void *arg, struct arena *a, size_t n)
{
	struct purge_round *r = arg;
	struct keeper *k = r->keeper;
	struct purge *p = &r->purge;
	struct wire_pair *pair = arena_alloc(a, p->pairs * sizeof(*pair) + 1);
	bool *strays = arena_alloc(a, PARTITIONS * sizeof(*strays));
	size_t count = 0;
	int rc;

	strays_mark(&k->strays, r->node[n], strays);
	for (size_t i = 0; i < p->pairs; i++) {
		if (!may_have(k, r->node[n], strays, partition_of(p->pair[i].digest)))
			continue;
		memcpy(pair[count].digest, p->pair[i].digest, sizeof(pair->digest));
		pair[count++].gen = p->pair[i].gen;
	}
	rc = await_cluster_drop(&k->cluster, r->node[n], cluster_epoch(&k->cluster), pair,
				count);
	if (rc < 0)
		p->failed = xrealloc(p->failed, (p->failures + count) * sizeof(*p->failed));
	for (size_t i = 0; i < count && rc < 0; i++)
		p->failed[p->failures++] = (struct purge_failure){
			(uint16_t)partition_of(pair[i].digest), r->node[n]};
	await_failpoint(FP_PURGE_SENT);
	return rc == -ECANCELED ? rc : 0;
}

/* The number of purged generations. */
static int await_purge(struct keeper *k)
{
	struct arena *a = arena_new();
	struct purge_round r = {.keeper = k};
	size_t nodes;
	int rc;

	rc = await_purge_list(k->db, a, settings()->keeper_trash_window,
			      settings()->keeper_purge_chunks, &r.purge);
	if (rc < 0 || r.purge.gens == 0)
		goto out;
	await_failpoint(FP_PURGE_LISTED);
	nodes = cluster_nodes(&k->cluster, a, &r.node);
	rc = await_parallel(k->loop, "purge", PURGE_TASKS, nodes, await_purge_node, &r);
	await_failpoint(FP_PURGE_ROWS);
	if (rc == 0)
		rc = await_purge_finish(k->db, &r.purge);
	await_failpoint(FP_PURGE_DONE);
	if (rc > 0) {
		metric_add(M_KEEPER_PURGED, rc);
		log_info("garbage collection purged deleted blobs from storage",
			 "instances=%d copies=%zu nodes=%zu owing=%zu", rc, r.purge.pairs,
			 nodes, r.purge.failures);
	}
out:
	free(r.purge.failed);
	arena_free(a);
	return rc;
}

/* Records a step's failure. Its cause may be one account's data, so the other steps still run.
 */
static bool may_continue(struct job *job, int rc)
{
	job_record_failure(job, rc);
	return rc >= 0 || (rc != -ECANCELED && metadb_up(job->keeper->db, NULL));
}

/* One batch of each kind. 1: at least one was full */
static int await_collect(struct job *job)
{
	struct keeper *k = job->keeper;
	struct collected links = {};
	struct collected blobs = {};
	struct collected manifests = {};
	struct collected accounts = {};
	struct collected packages = {};
	struct collected uploads = {};
	struct collected described = {};
	int rc;

	await_failpoint(FP_EXPIRE_BEFORE);
	rc = await_uploads_expire(k->db, &uploads);
	metric_add(M_KEEPER_EXPIRED, uploads.gone);
	await_failpoint(FP_COLLECT_MANIFESTS);
	if (may_continue(job, rc))
		rc = await_accounts_collect(k->db, &accounts);
	if (may_continue(job, rc))
		rc = await_packages_collect(k->db, settings()->keeper_restore_window,
					    &packages);
	if (may_continue(job, rc))
		rc = await_manifests_collect(k->db, settings()->keeper_restore_window,
					     &manifests);
	metric_add(M_KEEPER_COLLECTED_MANIFESTS, manifests.gone);
	await_failpoint(FP_COLLECT_LINKS);
	if (may_continue(job, rc))
		rc = await_links_collect(k->db, &links);
	metric_add(M_KEEPER_COLLECTED_LINKS, links.gone);
	await_failpoint(FP_COLLECT_BLOBS);
	if (may_continue(job, rc))
		rc = await_blobs_collect(k->db, &blobs);
	metric_add(M_KEEPER_COLLECTED_BLOBS, blobs.gone);
	if (may_continue(job, rc))
		rc = await_versions_describe(k->db, &described);
	if (may_continue(job, rc))
		rc = await_versions_count(k->db);
	await_failpoint(FP_COLLECT_DONE);
	if (uploads.gone + manifests.gone + links.gone + blobs.gone > 0)
		log_info("garbage collection removed unreferenced data",
			 "uploads=%lld manifests=%lld links=%lld blobs=%lld",
			 (long long)uploads.gone, (long long)manifests.gone,
			 (long long)links.gone, (long long)blobs.gone);
	if (!may_continue(job, rc))
		return rc;
	return rc == 1 || accounts.seen > 0 || packages.seen > 0 ||
	       uploads.seen == COLLECT_BATCH || manifests.seen == COLLECT_BATCH ||
	       links.seen == COLLECT_BATCH || blobs.seen == COLLECT_BATCH ||
	       described.seen == COLLECT_BATCH;
}

/* One batch of events older than keeper.audit_days. 1: there may be more */
static int await_audit(struct keeper *k, struct seldom *s)
{
	int days = (int)settings()->keeper_audit_days;
	int rows;

	if (days == 0 || clock_now_ms() < s->audit_at)
		return 0;
	rows = await_audit_expire(k->db, days, &s->audit_past);
	if (rows < 0)
		return rows;
	metric_add(M_KEEPER_COLLECTED_AUDIT, rows);
	if (rows == COLLECT_BATCH)
		return 1;
	s->audit_past = 0;
	s->audit_at = clock_now_ms() + AUDIT_MS;
	return 0;
}

/*
 * One batch for keeper.token_days; 1 if there are more. The audit log identifies a deleted
 * token by its creation event. If events expire, the token must therefore outlast its last one.
 */
static int await_tokens(struct keeper *k, struct seldom *s)
{
	int64_t days = settings()->keeper_token_days;
	int rows;

	if (days == 0 || clock_now_ms() < s->tokens_at)
		return 0;
	rows = await_tokens_expire(k->db, (int)MAX(days, settings()->keeper_audit_days),
				   &s->tokens_past);
	if (rows < 0)
		return rows;
	metric_add(M_KEEPER_COLLECTED_TOKENS, rows);
	if (s->tokens_past == 0)
		s->tokens_at = clock_now_ms() + TOKENS_MS;
	return s->tokens_past != 0;
}

int await_gc_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct seldom *s = job_state(job, sizeof(*s));
	bool more = false; /* a batch was full */
	int rc = 0;

	/* The mode as of the last poll of the cluster map. */
	if (mode_seen(k->db) == MODE_NORMAL) {
		if (await_job_has_work(job, WORK_GARBAGE)) {
			rc = await_collect(job);
			more = rc == 1;
			if (rc >= 0)
				rc = await_purge(k);
			more = more || rc > 0;
		}
		if (rc >= 0)
			rc = await_audit(k, s);
		more = more || rc > 0;
		if (rc >= 0)
			rc = await_tokens(k, s);
		more = more || rc > 0;
	}
	if (rc >= 0 && clock_now_ms() >= s->age_at) {
		rc = await_partitions_due_by_age(k->db, settings()->keeper_compare_interval,
						 AGE_BATCH);
		if (rc >= 0)
			rc = await_storage_day_record(k->db);
		s->age_at = clock_now_ms() + AGE_MS;
	}
	return rc < 0 ? rc : more;
}

int await_permission_changes_job(struct job *job)
{
	return await_rights_changes_prune(job->keeper->db);
}

/* The next packages: 1 if there were any. While figures of pulls, or the mode, do not allow it,
 * none is due. */
int await_retention_job(struct job *job)
{
	struct keeper *k = job->keeper;
	bool *interval_stored = job_state(job, sizeof(bool));
	struct retention_run run;
	int rc, expiring;

	if (mode_seen(k->db) != MODE_NORMAL ||
	    (*interval_stored && !await_job_has_work(job, WORK_RETENTION)))
		return 0;
	expiring = await_owner_runs_maintain(k->db, settings()->keeper_retention_interval,
					     settings()->keeper_restore_window);
	*interval_stored |= expiring >= 0;
	rc = await_retention_next(k->db, k->lease.incarnation,
				  settings()->keeper_retention_interval, &run);
	metric_add(M_KEEPER_RETENTION, run.versions);
	if (run.images > 0)
		log_info("retention rules deleted versions", "images=%lld versions=%lld",
			 (long long)run.images, (long long)run.versions);
	return rc != 0 ? rc : expiring;
}
