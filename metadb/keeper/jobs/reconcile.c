/*
 * The repair loop for replicas: reconcile(partition).
 *
 *   claim ─▶ ask every live node  ─▶ rows, one statement ─▶ compare ─▶ repair ─▶ finish
 *     ▲                                                                           │
 *     └──────── compared again, until a comparison finds nothing to repair ───────┘
 *
 * A dispatcher claims some rows of the work list and gives them to one of a few repair jobs,
 * each a task. No state is kept here: the next comparison checks what a job has done. So a lost
 * order, or a chunk that was purged while it was copied, is found again.
 *
 * A job passes missing replicas, with their claims, to the copy queue (replication/pulls.h).
 * The dispatcher renews these claims, and finishes them when the copies have ended.
 */
#include <string.h>

#include "metadb/cluster/moves.h"
#include "metadb/keeper/bucket/tiering.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/keeper/repair/blob_recovery.h"
#include "metadb/keeper/repair/flap_damping.h"
#include "metadb/keeper/repair/inventory.h"
#include "metadb/objects/tiering.h"
#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/client/admin.h"

constexpr int CLAIM_MAX = INVENTORY_MAX;
constexpr int LEASE_MS = 30000; /* a longer job may be done twice, which does no harm */
constexpr int IDLE_MS = 500;
constexpr int AWAY_MS = 1000;
constexpr int DROP_MS = 15000; /* then it compares again, before its lease ends */
constexpr int COLLECT_MS = 250;
constexpr int RANK_MS = 2000;
constexpr int RENEW_MS = 1000;
constexpr int RETRY_MS = 5000; /* if one daemon comes after the other */
constexpr int CATCH_UP = 16;   /* factor of keeper.reconcile_rate after `adopt` */

struct repair_job {
	struct keeper *keeper;
	struct reconciler *reconciler;
	struct task *task; /* NULL: it is free */
	struct partition_claim claim[CLAIM_MAX];
	size_t claims;
	/* while it runs */
	int64_t end_ms; /* no deletion begins after that */
	struct arena *arena;
	struct inventory inventory;
	struct comparison *result[INVENTORY_MAX]; /* of its partitions; NULL: compared anew */
};

/* The partitions with an unreachable member, which are claimed before all others. */
struct degraded {
	uint16_t part[PARTITIONS]; /* those with the fewest reachable members first */
	size_t next, count;	   /* those before `next` had nothing more to claim */
	uint8_t up[PARTITIONS];	   /* reachable members by partition; 0: all or none */
	int64_t rank_ms;	   /* when the list is next rebuilt */
};

struct reconciler {
	struct job *owner;
	struct keeper *keeper;
	int64_t slot_ms;  /* when the rate allows the next claim */
	size_t batch;	  /* rows of the next claim */
	bool one_is_back; /* what waits for a daemon is to be tried again */
	int64_t retry_ms; /* when it may be */
	struct flap_damping comeback[UINT16_MAX + 1]; /* by id of the node */
	bool was_paused;
	struct degraded degraded;
	struct blob_recovery found;
	struct pulls *pulls;
	int64_t collect_ms, renew_ms; /* when the copy queue's claims are next due for that */
	unsigned replicas;	      /* in the map at the last renewal */
	struct repair_job job[RECONCILE_TASKS_MAX];
};

static int await_drops(struct repair_job *f, const struct comparison *c)
{
	struct wire_pair *pair = arena_alloc(f->arena, c->drops * sizeof(pair[0]) + 1);
	int result = 0;

	for (size_t at = 0; at < c->drops;) { /* chunks of one node follow each other */
		uint16_t node = c->drop[at].node;
		size_t count = 0;
		int rc;

		for (; at < c->drops && c->drop[at].node == node; at++) {
			metric_inc(c->drop[at].extra ? M_KEEPER_EXTRA : M_KEEPER_GARBAGE);
			pair[count++] = c->drop[at].pair;
		}
		log_info("unneeded replicas deleted", "node=%u partition=%u copies=%zu", node,
			 partition_of(pair[0].digest), count);
		await_failpoint(FP_DROP_BEFORE);
		rc = await_cluster_drop(&f->keeper->cluster, node, f->inventory.epoch, pair,
					count);
		if (rc < 0)
			result = rc;
		if (rc == -ECANCELED)
			break;
	}
	return result;
}

/* A suspect replica may be intact, so only a verified object may take its place. */
static int await_ask_bucket(struct repair_job *f, const struct partition_pair *lost,
			    size_t count, bool damaged)
{
	int64_t *gen = arena_alloc(f->arena, count * sizeof(*gen));
	int rc;

	for (size_t i = 0; i < count; i++)
		gen[i] = (int64_t)lost[i].gen;
	rc = damaged ? await_objects_require_verification(f->keeper->db, gen, count) : 0;
	return rc < 0 ? rc : await_missing_chunks(&f->keeper->bucket, gen, count);
}

/*
 * No node listed any bytes of these chunks. Their rows may be newer than the lists, so the
 * nodes are listed again. If all of them answer and none has the bytes, the blob is lost,
 * unless the bucket has it.
 */
static int await_lost(struct repair_job *f, uint16_t part, const struct comparison *c)
{
	struct partition_pair *lost = c->suspect;
	size_t count = c->suspects;
	int rc = await_cluster_missing(&f->keeper->cluster, f->inventory.epoch,
				       f->inventory.node, f->inventory.nodes, lost, &count);

	await_failpoint(FP_LOST_LISTED);
	if (rc < 0 || count == 0)
		return rc;
	if (bucket_mode() != BUCKET_NONE)
		return await_ask_bucket(f, lost, count, c->damaged);
	rc = await_blobs_mark_lost(f->keeper->db, lost, count);
	if (rc > 0)
		log_error("no intact replica remains; the affected blobs are lost until they "
			  "are pushed again",
			  "partition=%u chunks=%zu blobs=%d gen=%llu", part, count, rc,
			  (unsigned long long)lost[0].gen);
	metric_add(M_KEEPER_LOST, rc > 0 ? rc : 0);
	/* of an open upload: try again after its commit */
	return rc < 0 ? rc : rc == 0 ? ERR_UNAVAILABLE : 0;
}

/* Notes what comparisons say of copies that move: the target is full, or has got something.
 * What has no such move any more is compared anew. */
static int await_note_moves(struct repair_job *f)
{
	const struct inventory *v = &f->inventory;
	struct move_progress *move = arena_alloc(f->arena, v->parts * sizeof(*move) + 1);
	size_t part[INVENTORY_MAX];
	size_t count = 0;
	int rc;

	for (size_t i = 0; i < v->parts; i++) {
		const struct comparison *c = f->result[i];
		uint16_t to = inventory_target(v, i);

		if (c == NULL || to == 0 || (!c->full && c->pulls == 0))
			continue;
		part[count] = i;
		move[count] =
			(struct move_progress){.part = v->part[i], .to = to, .full = c->full};
		for (size_t k = 0; k < v->nodes; k++)
			if (v->node[k] == to)
				move[count].incarnation = v->list[i][k].incarnation;
		count++;
	}
	if (count == 0)
		return 0;
	rc = await_moves_record_progress(f->keeper->db, v->epoch, move, count);
	for (size_t i = 0; i < count; i++)
		if (!move[i].recorded)
			f->result[part[i]] = NULL;
	return rc;
}

static int await_compare(struct repair_job *f)
{
	for (size_t i = 0; i < f->inventory.parts; i++) {
		f->result[i] = arena_alloc(f->arena, sizeof(*f->result[i]));
		if (!inventory_compare(&f->inventory, i, &f->keeper->cluster, f->result[i]))
			f->result[i] = NULL;
		else
			metric_inc(M_KEEPER_COMPARED);
	}
	return await_note_moves(f);
}

/* Others than members may have copies that are to go. Nobody waits for one that did not answer:
 * what it has is looked at when it does. */
static void note_unheard(struct repair_job *f, size_t i)
{
	const struct inventory *v = &f->inventory;

	for (size_t k = 0; k < v->nodes; k++)
		if (!v->list[i][k].known)
			strays_forget(&f->keeper->strays, v->node[k]);
}

/* Returns true if that leaves nothing to copy. moves_tend() queues the move after the pause. */
static bool remove_paused_copies(struct comparison *c, const struct throttles *paces)
{
	size_t all = c->pulls;

	c->pulls = 0;
	for (size_t i = 0; i < all; i++)
		if (!pull_is_paused(&c->pull[i], paces))
			c->pull[c->pulls++] = c->pull[i];
	return all > 0 && c->pulls == 0;
}

/* Orders the repair of one partition. The verdict, or -ECANCELED. */
static int await_repair(struct repair_job *f, size_t i)
{
	const struct comparison *c = f->result[i];
	bool late = clock_now_ms() >= f->end_ms; /* a disk that hangs costs much time */
	bool goes_on = late && c != NULL && c->drops > 0;
	bool paused = c != NULL && remove_paused_copies(f->result[i], &f->keeper->paces);
	int rc = 0;

	if (c == NULL || cluster_epoch(&f->keeper->cluster) != f->inventory.epoch)
		return PARTITION_REPAIRED; /* compared anew */
	if (c->founds > 0)
		rc = await_recover_blobs(&f->reconciler->found, &f->keeper->cluster,
					 f->keeper->db, f->inventory.part[i], c->found,
					 c->founds);
	if (rc < 0)
		return rc == -ECANCELED ? rc : PARTITION_RETRY_LATER;
	if (comparison_clean(c) && (c->moving == c->full || paused)) {
		note_unheard(f, i);
		return f->inventory.rows.settled ? PARTITION_CLEAN : PARTITION_RETRY_LATER;
	}
	if (c->drops > 0 && !late)
		rc = await_drops(f, c);
	if (rc == 0 && c->suspects > 0)
		rc = c->all_known ? await_lost(f, f->inventory.part[i], c) : ERR_UNAVAILABLE;
	if (rc == -ECANCELED)
		return rc;
	if (rc == ERR_STALE_EPOCH)
		return PARTITION_REPAIRED; /* by the newer map */
	if (rc < 0 || !c->members_known || c->drops + c->pulls + c->suspects == 0)
		return PARTITION_RETRY_LATER;
	return goes_on || c->truncated ? PARTITION_GOES_ON : PARTITION_REPAIRED;
}

/* Or is nothing owed to it any more? */
static bool was_listed(const struct repair_job *f, size_t part, uint16_t node)
{
	const struct cluster_map *map = &map_watch_view(f->keeper->cluster.map)->map;

	for (size_t k = 0; k < f->inventory.nodes; k++)
		if (f->inventory.node[k] == node)
			return f->inventory.list[part][k].known ||
			       !map_is_member(map, f->inventory.part[part], node);
	return true; /* the node is no longer in the map: nothing to wait for */
}

static void note_verdict(struct repair_job *f, size_t part, int verdict)
{
	for (size_t i = 0; i < f->claims; i++) {
		struct partition_claim *claim = &f->claim[i];

		if (claim->part != f->inventory.part[part])
			continue;
		claim->verdict = (enum partition_verdict)verdict;
		if (verdict == PARTITION_CLEAN && claim->node != 0 &&
		    !was_listed(f, part, claim->node))
			claim->verdict = PARTITION_RETRY_LATER;
	}
}

/* Passes a partition's missing replicas, if it has any, and its claims to the copy queue. */
static void queue_copies(struct repair_job *f, size_t i)
{
	const struct inventory *v = &f->inventory;
	const struct comparison *c = f->result[i];
	size_t kept = 0;

	if (c == NULL || cluster_epoch(&f->keeper->cluster) != v->epoch)
		return;
	pulls_submit(f->reconciler->pulls, v->part[i], c->pull, c->pulls, c->truncated,
		     v->nodes);
	for (size_t k = 0; k < f->claims; k++)
		if (c->pulls > 0 && f->claim[k].part == v->part[i])
			pulls_hold(f->reconciler->pulls, &f->claim[k]);
		else
			f->claim[kept++] = f->claim[k];
	f->claims = kept;
}

/*
 * True if repairs were claimed for partitions in which no node has any replica, as after all
 * disks were replaced. Such comparisons copy nothing, and their blobs wait to become cold.
 */
static bool repairs_empty_disks(const struct repair_job *f)
{
	for (size_t i = 0; i < f->inventory.parts; i++)
		if (!f->inventory.missed[i] || f->result[i] == NULL ||
		    !f->result[i]->all_known || f->result[i]->copies > 0)
			return false;
	return true;
}

static void await_repair_job(struct repair_job *f)
{
	int rc;

	await_failpoint(FP_CLAIMED);
	f->inventory.parts = 0;
	for (size_t i = 0; i < f->claims; i++) {
		f->claim[i].verdict = PARTITION_RETRY_LATER;
		inventory_add(&f->inventory, f->claim[i].part, f->claim[i].node != 0);
	}
	rc = await_inventory(&f->inventory, f->arena, &f->keeper->cluster, f->keeper->db);
	if (rc == ERR_NOT_ADOPTED)
		keeper_note_position(
			f->keeper, &(struct wire_pg_position){.gen = f->inventory.unknown_gen});
	if (rc == 0) {
		f->reconciler->batch = inventory_room(&f->inventory);
		rc = await_compare(f);
		f->end_ms = clock_now_ms() + DROP_MS;
		if (rc == 0 && f->keeper->bucket.usable && repairs_empty_disks(f))
			f->keeper->catching_up = true;
	}
	for (size_t i = 0; i < f->inventory.parts && rc >= 0; i++) {
		rc = await_repair(f, i);
		if (rc < 0)
			break;
		note_verdict(f, i, rc);
		queue_copies(f, i);
	}
	if (rc == -ECANCELED)
		return; /* other keepers get the claims when our heartbeats stop */
	if (metadb_last_error(f->keeper->db) != NULL) /* a new cluster map is no failure */
		job_record_failure(f->reconciler->owner, rc);
	await_failpoint(FP_SETTLE_BEFORE);
	rc = await_partitions_finish(f->keeper->db, f->claim, f->claims);
	await_failpoint(FP_SETTLE_DONE);
	job_record_failure(f->reconciler->owner, rc);
}

static void TASK_ENTRY repair_main(void *arg)
{
	struct repair_job *f = arg;

	f->arena = arena_new();
	await_repair_job(f);
	arena_free(f->arena);
	f->task = NULL;
}

static void cancel_repairs(void *state)
{
	struct reconciler *r = state;

	for (size_t i = 0; i < RECONCILE_TASKS_MAX; i++)
		if (r->job[i].task != NULL)
			task_cancel(r->job[i].task);
	pulls_stop(r->pulls);
}

static void free_copy_queue(void *state)
{
	pulls_free(((struct reconciler *)state)->pulls);
}

static struct repair_job *free_job(struct reconciler *r)
{
	for (int64_t i = 0; i < settings()->keeper_reconcile_tasks; i++)
		if (r->job[i].task == NULL)
			return &r->job[i];
	return NULL;
}

static bool is_idle(const struct reconciler *r)
{
	for (size_t i = 0; i < RECONCILE_TASKS_MAX; i++)
		if (r->job[i].task != NULL)
			return false;
	return pulls_idle(r->pulls);
}

/* Partitions per second. After a restore or the loss of all disks, every partition is due. */
static int64_t claim_rate(const struct reconciler *r)
{
	return settings()->keeper_reconcile_rate * (r->keeper->catching_up ? CATCH_UP : 1);
}

/* No more than in a fraction of a second, so that urgent ones wait no longer. */
static unsigned next_claim(const struct reconciler *r)
{
	size_t most = (size_t)claim_rate(r) / 4;

	most = most < INVENTORY_LEAST ? INVENTORY_LEAST : most;
	return (unsigned)(r->batch < most ? r->batch : most);
}

/* Also queues the moves of partitions that have lost a member, whose copies are more urgent
 * now. */
static int await_rank_degraded(struct degraded *d, struct keeper *k)
{
	unsigned replicas = map_watch_view(k->cluster.map)->map.replicas;
	size_t changed = 0;
	int rc = 0;

	d->rank_ms = clock_now_ms() + RANK_MS;
	if (d->count == 0 && cluster_all_up(&k->cluster))
		return 0;
	for (uint16_t part = 0; part < PARTITIONS; part++) {
		uint8_t up = (uint8_t)(cluster_members_up(&k->cluster, part) % replicas);

		if (up != 0 && up != d->up[part])
			d->part[changed++] = part;
		d->up[part] = up;
	}
	if (changed > 0)
		rc = await_moves_requeue(k->db, d->part, changed);
	for (size_t i = 0; rc < 0 && i < changed; i++)
		d->up[d->part[i]] = 0; /* the next round tries again */
	d->next = d->count = 0;
	for (unsigned up = 1; up < replicas; up++)
		for (uint16_t part = 0; part < PARTITIONS; part++)
			if (d->up[part] == up)
				d->part[d->count++] = part;
	return rc;
}

static int await_claim_rows(struct reconciler *r, struct arena *a,
			    struct partition_claim **claim)
{
	struct keeper *k = r->keeper;
	struct degraded *d = &r->degraded;
	uint16_t *up;
	size_t ups = cluster_nodes_payable(&k->cluster, a, &up);
	int rc = 0;

	if (d->next < d->count)
		rc = await_degraded_claim(k->db, a, d->part + d->next, d->count - d->next, up,
					  ups, next_claim(r), LEASE_MS, k->lease.incarnation,
					  claim);
	while (d->next < d->count && (rc <= 0 || d->part[d->next] != (*claim)->part))
		d->next++;
	if (rc != 0)
		return rc;
	return await_partitions_claim(k->db, a, up, ups, next_claim(r), LEASE_MS,
				      k->lease.incarnation, claim);
}

/* How long to sleep before the next claim, or -ECANCELED. */
static int64_t await_claim(struct reconciler *r, struct repair_job *f)
{
	struct keeper *k = r->keeper;
	int64_t now = clock_now_ms();
	struct arena *a = arena_new();
	struct partition_claim *claim;
	int rc = await_claim_rows(r, a, &claim);

	if (rc > 0 && !k->stopping) {
		f->keeper = k;
		f->reconciler = r;
		memcpy(f->claim, claim, (size_t)rc * sizeof(claim[0]));
		f->claims = (size_t)rc;
		f->task = task_spawn(k->loop, "repair", NULL, repair_main, f);
		r->slot_ms = (r->slot_ms > now ? r->slot_ms : now) + rc * 1000 / claim_rate(r);
	} else if (rc == 0 && is_idle(r)) {
		k->catching_up = false;
	}
	arena_free(a);
	if (rc == -ECANCELED)
		return rc;
	job_record_failure(r->owner, rc);
	return rc < 0 ? AWAY_MS : rc == 0 ? IDLE_MS : 0;
}

static void note_comebacks(struct reconciler *r)
{
	const struct cluster_view *view = map_watch_view(r->keeper->cluster.map);
	const struct store_client *store = r->keeper->cluster.store;
	int64_t now = clock_now_ms();

	for (size_t i = 0; i < view->node_count; i++) {
		uint16_t id = view->node[i].id;

		if (store_node_up(store, id) &&
		    flap_damping_accepts(&r->comeback[id], store_node_gains(store, id), now))
			r->one_is_back = true;
	}
}

/* What waits for a storage daemon has waited long enough when one is there again. The end of a
 * pause has the same effect. */
static int await_retry(struct reconciler *r)
{
	int rc;

	if (clock_now_ms() < r->retry_ms)
		return 0;
	note_comebacks(r);
	r->one_is_back |= r->was_paused && !r->keeper->paces.moves_paused;
	r->was_paused = r->keeper->paces.moves_paused;
	if (!r->one_is_back)
		return 0;
	r->retry_ms = clock_now_ms() + RETRY_MS;
	rc = await_partitions_retry(r->keeper->db);
	if (rc == 0)
		r->one_is_back = false;
	return rc;
}

/*
 * Whatever changes a partition's members or its move queues it again, which ends the claim. The
 * exception is a lower number of replicas.
 */
static int await_renew_claims(struct reconciler *r, struct arena *a, const uint16_t *part,
			      size_t count)
{
	struct keeper *k = r->keeper;
	unsigned replicas = map_watch_view(k->cluster.map)->map.replicas;
	const int64_t *lost;
	int rc;

	for (size_t i = 0; replicas < r->replicas && i < count; i++)
		pulls_abort(r->pulls, part[i], false);
	r->replicas = replicas;
	r->renew_ms = clock_now_ms() + RENEW_MS;
	rc = await_claims_renew(k->db, a, k->lease.incarnation, part, count, &lost);
	for (int i = 0; i < rc; i++)
		pulls_abort(r->pulls, (uint16_t)lost[i], true);
	if (rc >= 0)
		rc = await_other_claimants(k->db, k->lease.incarnation);
	if (rc < 0)
		return rc;
	k->paces.other_keepers = (unsigned)rc;
	pulls_confirm_claims(r->pulls);
	return 0;
}

static int await_collect_copies(struct reconciler *r)
{
	struct arena *a = arena_new();
	struct pulls_claims p = pulls_collect(r->pulls, a);
	int rc = 0;

	r->collect_ms = clock_now_ms() + COLLECT_MS;
	if (p.ended_count > 0)
		rc = await_partitions_finish(r->keeper->db, p.ended, p.ended_count);
	if (rc >= 0 && p.lost_count > 0) /* a verdict would end the other keeper's claim */
		rc = await_partitions_doubt(r->keeper->db, p.lost, p.lost_count);
	if (rc >= 0 && p.held_count > 0 && clock_now_ms() >= r->renew_ms)
		rc = await_renew_claims(r, a, p.held, p.held_count);
	arena_free(a);
	return rc;
}

int await_reconcile_job(struct job *job)
{
	struct reconciler *r = job_state(job, sizeof(*r));
	struct repair_job *f = free_job(r);
	int64_t now;

	if (r->keeper == NULL) {
		r->owner = job;
		r->keeper = job->keeper;
		r->batch = INVENTORY_LEAST;
		r->pulls =
			pulls_new(r->keeper->loop, r->keeper->cluster.store, &r->keeper->paces);
		job->stop = cancel_repairs;
		job->cleanup = free_copy_queue;
	}
	if (!pulls_idle(r->pulls) && clock_now_ms() >= r->collect_ms)
		job_record_failure(job, await_collect_copies(r));
	if (clock_now_ms() >= r->degraded.rank_ms)
		job_record_failure(job, await_rank_degraded(&r->degraded, r->keeper));
	if (await_retry(r) == -ECANCELED)
		return -ECANCELED;
	now = clock_now_ms();
	if (f == NULL)
		job->delay_ms = 5;
	else if (r->slot_ms > now)
		job->delay_ms = r->slot_ms - now < IDLE_MS ? r->slot_ms - now : IDLE_MS;
	else if (is_idle(r) && !r->keeper->catching_up &&
		 !await_job_has_work(job, WORK_REPAIRS))
		job->delay_ms = IDLE_MS;
	else
		job->delay_ms = await_claim(r, f);
	return job->delay_ms < 0 ? -ECANCELED : 0;
}
