/*
 * The keeper's housekeeping task: every two seconds it sends the heartbeat, checks schema and
 * adoption, and writes the first epoch. Rounds are independent: what
 * fails (PostgreSQL is away, another keeper was faster) is tried again in the next one.
 */
#include <string.h>

#include "metadb/cluster/collect.h"
#include "metadb/cluster/keys.h"
#include "metadb/cluster/partitions.h"
#include "metadb/core/standby.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/remotes/gauges.h"
#include "metadb/trust/scanners.h"
#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

/* until there is an epoch; while PostgreSQL is down or not adopted */
constexpr int EARLY_MS = 500;
constexpr int HEARD_MS = 5000; /* enough for a daemon that is up to announce itself */
#define SILENCE_MS                                                                       \
	10000 /* a few heartbeats; a keeper that is taken for dead by mistake costs only \
		 double work */

constexpr int DELAY_REPORT_MS = 600000;

static int await_schema(struct keeper *k)
{
	int version = 0;
	int rc = await_schema_version(k->db, &version);

	if (rc < 0)
		return rc;
	if (version != k->schema_version && version < schema_version_needed())
		log_warn("the database schema is out of date; run `packhouse-metadb migrate`",
			 "has=%d needs=%d", version, schema_version_needed());
	k->schema_version = version;
	return version < schema_version_needed() ? ERR_UNAVAILABLE : 0;
}

/*
 * Also frees the claims of dead keepers. If it fails, the round goes on. It is a commit after
 * the position that was just read: if commits wait for a standby, that has everything up to
 * there.
 */
static int await_beat(struct keeper *k)
{
	int rc = await_keeper_heartbeat(k->db, k->lease.incarnation, k->lease.endpoint,
					SILENCE_MS);

	if (rc > 0)
		log_info("released the partition claims of unresponsive keepers", "claims=%d",
			 rc);
	if (rc >= 0 && !k->waits && k->newest_reconnects == metadb_reconnects(k->db)) {
		k->confirmed_position = k->newest_position;
		keeper_note_position(k, &k->confirmed_position);
	}
	if (k->adopted)
		k->position = k->confirmed_position;
	return rc == -ECANCELED ? rc : 0;
}

/* After a failure, the round continues and the next one tries again. */
static int await_report_delay(struct keeper *k)
{
	int rc;

	if (clock_now_ms() < k->delay_report_due_ms)
		return 0;
	rc = await_deletion_delay_report(k->db, settings()->keeper_bind,
					 settings()->keeper_trash_window);
	if (rc == 0)
		k->delay_report_due_ms = clock_now_ms() + DELAY_REPORT_MS;
	return rc == -ECANCELED ? rc : 0;
}

static int await_epoch(struct keeper *k)
{
	int rc;

	if (k->figures.epoch > 0 || k->daemons == 0)
		return 0;
	rc = await_first_epoch(k->db, k->daemon, k->daemons,
			       (unsigned)settings()->cluster_replicas);
	if (rc == ERR_LIMIT)
		log_error("cluster.replicas exceeds the number of storage daemons",
			  "replicas=%lld daemons=%zu", (long long)settings()->cluster_replicas,
			  k->daemons);
	if (rc == 1)
		log_info("first cluster map created", "daemons=%zu", k->daemons);
	return rc < 0 ? rc : 0;
}

/* Daemons refuse writes under older epochs than they know, and a restored PostgreSQL has
 * forgotten some. */
static int await_epoch_beyond(struct keeper *k)
{
	int64_t heard = k->highest_epoch;
	int rc;

	if (!k->adopted || k->figures.epoch == 0 || heard <= k->figures.epoch)
		return 0;
	rc = await_epoch_pass(k->db, heard);
	if (rc == 1)
		log_warn("storage daemons have seen a newer cluster map than the database has; "
			 "advancing the epoch past theirs",
			 "epoch=%lld was=%lld", (long long)heard + 1,
			 (long long)k->figures.epoch);
	return rc < 0 ? rc : 0;
}

void keeper_note_position(struct keeper *k, const struct wire_pg_position *position)
{
	(void)wire_pg_position_raise(&k->highest_position, position);
}

/* A daemon that we have not heard yet may know a higher position of the server. */
static bool heard_all(const struct keeper *k)
{
	const struct cluster_view *view = map_watch_view(k->cluster.map);

	if (clock_now_ms() - k->hears_since_ms > HEARD_MS)
		return true; /* the others are down */
	for (size_t i = 0; view != NULL && i < view->node_count; i++)
		if (!node_registry_heard(k->registry, view->node[i].uuid))
			return false;
	return view != NULL || (k->reachable && k->figures.epoch == 0);
}

static void log_status(const struct keeper *k, const struct server_status *now)
{
	if (now->behind)
		log_error(
			"the database is older than the data on the disks, so it may have been "
			"restored from a backup or snapshot; uploads, repairs and deletions "
			"are suspended until you run `packhouse-metadb adopt`",
			"adoption=%lld seen_adoption=%lld place=%lld seen_place=%lld "
			"gen=%lld seen_gen=%lld",
			(long long)now->position.adoption,
			(long long)k->highest_position.adoption,
			(long long)now->position.wal_end,
			(long long)k->highest_position.wal_end, (long long)now->position.gen,
			(long long)k->highest_position.gen);
	else
		log_error("this PostgreSQL server has not been adopted; uploads, repairs and "
			  "deletions are suspended until you run `packhouse-metadb adopt`",
			  NULL);
}

static struct server_position server_position(const struct wire_pg_position *p)
{
	return (struct server_position){p->adoption, p->wal_end, p->gen};
}

/* An orderly shutdown waits for the standbys, so the next server must have all that we have
 * read. */
static int await_forge_sync(struct keeper *k, struct server_status *now)
{
	struct server_position position = server_position(&k->highest_position);
	struct wire_pg_position last = k->highest_position;

	(void)wire_pg_position_raise(&last, &k->newest_position);
	return await_server_follow(k->db, &position, metadb_shut_down(k->db) ? last.wal_end : 0,
				   now);
}

static int await_status(struct keeper *k, struct server_status *now)
{
	struct server_position position = server_position(&k->highest_position);

	return await_server_status(k->db, &position, now);
}

/*
 * A standby that took over and has everything is adopted here. After a restore, or a failover
 * that may have lost something, nothing is deleted until an operator has decided.
 */
static int await_adoption(struct keeper *k)
{
	struct server_status now;
	bool heard = heard_all(k);
	/* Without a position of the old server nobody could tell that something is missing. */
	bool may_follow = heard && k->highest_position.wal_end > 0;
	int rc = may_follow ? await_forge_sync(k, &now) : await_status(k, &now);

	if (rc < 0)
		return rc;
	if (now.failed_over)
		log_info("PostgreSQL failed over to an up-to-date standby, which was adopted "
			 "automatically",
			 "adoption=%lld", (long long)now.position.adoption);
	if (!now.adopted && !now.undecided && heard &&
	    (!k->logged_waits || now.behind != k->behind))
		log_status(k, &now);
	k->logged_waits = !now.adopted && !now.undecided && heard;
	k->waits = !now.adopted;
	k->catching_up = k->catching_up || k->waits;
	now.adopted = now.adopted && heard;
	if (now.adopted && !k->adopted) {
		log_info("this PostgreSQL server has been adopted", NULL);
		if (now.position.wal_end == 0)
			log_warn("PostgreSQL does not report its write-ahead log position; a "
				 "restore from backup is detected only if layers were pushed "
				 "after the backup",
				 NULL);
	}
	k->adopted = now.adopted;
	k->behind = now.behind;
	if (!k->waits) {
		k->newest_position = (struct wire_pg_position){
			now.position.adoption, now.position.wal_end, now.position.gen};
		k->newest_reconnects = metadb_reconnects(k->db);
	}
	if (!now.adopted)
		k->position = (struct wire_pg_position){};
	return 0;
}

/* Who may speak with storage daemons, which are told when it has changed. */
static int await_keys(struct keeper *k)
{
	struct arena *a = arena_new();
	struct daemon_keys daemons;
	struct peer_list list;
	int rc = await_key_list(k->db, a, k->keys.number, &list);

	if (rc == 1 && (rc = await_daemon_keys(k->db, a, &daemons)) == 0) {
		if (k->keys_arena != NULL)
			arena_free(k->keys_arena);
		k->keys_arena = a;
		k->keys = list;
		k->daemon_keys = daemons;
		return 0;
	}
	arena_free(a);
	return rc;
}

/* Does every storage daemon that can be reached have the newest list of keys? */
static bool all_have_keys(const struct keeper *k)
{
	const struct cluster_view *view = map_watch_view(k->cluster.map);
	/* A keeper that has just started does not know yet which daemons are reachable. */
	bool connecting = clock_now_ms() - k->hears_since_ms < HEARD_MS;

	for (size_t i = 0; view != NULL && i < view->node_count; i++)
		if ((connecting || store_node_up(k->cluster.store, view->node[i].id)) &&
		    !key_rotation_has_list(&k->key_turns, view->node[i].id, k->keys.number))
			return false;
	return view != NULL;
}

/* They are replaced. Connections of a storage daemon begin anew then, so all else must be well.
 */
static int await_old_keys(struct keeper *k)
{
	struct arena *a = arena_new();
	int64_t told = all_have_keys(k) ? k->keys.number : 0;
	bool whole = k->figures.partitions_under_replicated == 0 && cluster_all_up(&k->cluster);
	struct slice old;
	bool closed = settings()->keeper_open_bind[0] == '\0';
	int rc = await_keys_distributed(k->db, a, told, closed, &old);

	k->key_turns.distributed_list = whole ? told : 0;
	if (rc == 0)
		key_rotation_mark_due(&k->key_turns, old);
	arena_free(a);
	return rc;
}

/* A keeper that is gone may have compared without a node that did not answer, to look at what
 * that has later: now all others do. */
static int await_figures(struct keeper *k)
{
	int64_t keepers = k->figures.keepers;
	int rc = await_cluster_figures(k->db, &k->figures);

	if (rc == 0 && k->figures.keepers != keepers)
		strays_free(&k->strays);
	if (rc == 0)
		rc = await_scan_gauges_update(k->db, k->figures.any_scanner);
	return rc == 0 ? await_remote_gauges_update(k->db, k->figures.any_remote) : rc;
}

static int await_debts(struct keeper *k)
{
	struct arena *a = arena_new();
	struct node_debts debts;
	int rc = await_node_debts(k->db, a, &k->debts, &debts);

	if (rc < 0) {
		arena_free(a);
		return rc;
	}
	if (k->debts_arena != NULL)
		arena_free(k->debts_arena);
	k->debts_arena = a;
	k->debts = debts;
	return 0;
}

/* Every other state needs the full attention of the jobs. */
static bool is_steady(const struct keeper *k)
{
	return k->reachable && k->adopted && !k->reach.yields && k->figures.epoch > 0 &&
	       k->figures.epoch == cluster_epoch(&k->cluster) &&
	       k->figures.nodes_alive == k->figures.nodes && cluster_all_up(&k->cluster) &&
	       metadb_last_error(k->db) == NULL;
}

/* A brief round omits what cannot change without activity, or matters only for metrics. */
static int await_round(struct keeper *k, bool brief)
{
	int rc = brief ? 0 : await_schema(k);

	if (rc == 0 && k->cluster_uuid[0] == '\0') {
		rc = await_cluster_uuid(k->db, k->cluster_uuid);
		k->hears_since_ms = clock_now_ms();
	}
	if (rc == 0 && k->keyed)
		rc = await_keys(k);
	if (rc == 0)
		rc = await_adoption(k);
	if (rc == 0)
		rc = await_beat(k);
	if (rc == 0)
		rc = await_report_delay(k);
	if (rc == 0 && !(brief && is_steady(k)))
		rc = await_reachability_report(k);
	if (rc == 0)
		rc = await_epoch(k);
	if (rc == 0)
		rc = await_epoch_beyond(k);
	if (rc == 0 && !brief)
		rc = await_figures(k);
	if (rc == 0)
		rc = await_debts(k);
	if (rc == 0 && k->keyed && !brief)
		rc = await_old_keys(k);
	/* The key list of an empty primary would lock out the gateways that use the standby. */
	if (rc == 0 && k->figures.epoch > 0 && settings()->database_standby_url[0] != '\0')
		metadb_require_cluster(k->db, k->cluster_uuid);
	k->reachable = rc == 0;
	if (rc != 0)
		k->key_turns.distributed_list = 0; /* nobody would hear of another new key */
	return rc;
}

int await_bootstrap_job(struct job *job)
{
	struct keeper *k = job->keeper;
	bool *started = job_state(job, sizeof(*started));
	int64_t keys = k->keys.number;
	int rc;

	if (!*started && k->daemons == 0)
		log_warn("cluster.daemons is empty, so the first cluster map will not be "
			 "created",
			 NULL);
	*started = true;
	rc = await_round(k, job_may_skip(job));
	if (!is_steady(k) || k->keys.number != keys)
		jobs_note_activity(job->keeper->jobs, "change or fault of the cluster");
	if (k->figures.epoch == 0 || !k->reachable || k->waits)
		job->delay_ms = EARLY_MS;
	return rc < 0 ? rc : 0;
}
