/*
 * Schedules partition comparisons after a daemon has started. Its disk may have been replaced
 * with an older copy, or the database may have been restored and lack some chunks. Every
 * partition that the daemon should hold or does hold is therefore compared.
 *
 * A large partition is skipped if its chunk count and checksum match those of another member
 * whose own start has been checked. That member lacks only what is in the repair queue, and
 * queued partitions are never skipped (node_resume() in storage/nodes.sql). Because
 * only checksums are requested, the cost of a restart does not depend on the amount of data.
 * Small partitions are always compared: this is cheap, and finds chunks that all members have
 * but no row references. A partition that is empty on all members has no such chunks and is
 * skipped.
 *
 * When no start is pending, each round checks one node for replicas that arrived after their
 * partition was compared (replication/strays.h).
 */
#include "metadb/cluster/partitions.h"
#include "metadb/keeper/jobs/job.h"
#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "storage/client/admin.h"

constexpr int SUMS_MS = 10000;
/* chunks; the rows of a larger partition are slow to read */
constexpr int LARGE_PARTITION = 64;

struct holder {
	struct node_life life;
	int rc; /* 0: it responded */
	struct store_sums sums;
	size_t at; /* cursor into `sums` */
};

struct restart_check {
	struct keeper *keeper;
	struct arena *arena;
	int64_t epoch;
	struct holder *holder; /* one per node */
	size_t holders;
	uint16_t *due;
	size_t due_count;
	uint16_t *matching;
	size_t matching_count;
};

/* Returns a node's checksum for the partition. Call it with ascending partitions. */
static struct partition_sum next_sum(struct holder *h, unsigned part)
{
	while (h->at < h->sums.count && h->sums.sum[h->at].part < part)
		h->at++;
	if (h->at < h->sums.count && h->sums.sum[h->at].part == part)
		return h->sums.sum[h->at].sum;
	return (struct partition_sum){};
}

/*
 * True if all other responding members have the same checksum, and at least one of them has
 * been checked since its start.
 */
static bool matches_other_members(struct restart_check *s, const struct cluster_map *map,
				  unsigned part, const struct holder *started,
				  const struct partition_sum *sum)
{
	bool counts = false;

	for (size_t i = 0; i < s->holders; i++) {
		struct holder *h = &s->holder[i];
		struct partition_sum other;

		if (h == started || !h->sums.known || !map_is_member(map, part, h->life.id))
			continue;
		other = next_sum(h, part);
		if (!partition_sum_equal(&other, sum))
			return false;
		counts = counts ||
			 (h->life.compared && h->sums.incarnation == h->life.incarnation);
	}
	return counts;
}

static void choose_partitions(struct restart_check *s, const struct cluster_map *map,
			      struct holder *started)
{
	s->due_count = s->matching_count = 0;
	if (!started->sums.known) { /* it is down */
		s->due_count =
			cluster_parts(&s->keeper->cluster, s->arena, started->life.id, &s->due);
		return;
	}
	s->due = arena_alloc(s->arena, PARTITIONS * sizeof(s->due[0]));
	s->matching = arena_alloc(s->arena, PARTITIONS * sizeof(s->matching[0]));
	for (size_t i = 0; i < s->holders; i++)
		s->holder[i].at = 0;
	for (unsigned part = 0; part < PARTITIONS; part++) {
		struct partition_sum sum = next_sum(started, part);
		bool member = map_is_member(map, part, started->life.id);

		if (member && (sum.count == 0 || sum.count >= LARGE_PARTITION) &&
		    matches_other_members(s, map, part, started, &sum))
			s->matching[s->matching_count++] = (uint16_t)part;
		else if (member || sum.count > 0)
			s->due[s->due_count++] = (uint16_t)part;
	}
}

/* Also returns 0 if the map has changed; the next round then tries again. */
static int await_check_restart(struct restart_check *s, struct holder *started)
{
	struct keeper *k = s->keeper;
	const struct cluster_view *view = map_watch_view(k->cluster.map);
	int rc;

	if (view->map.epoch != s->epoch)
		return 0;
	choose_partitions(s, &view->map, started);
	await_failpoint(FP_START_BEFORE);
	rc = await_node_started(k->db, &started->life, s->epoch, s->due, s->due_count,
				s->matching, s->matching_count);
	if (rc == 1) {
		log_info("storage daemon started; partition checks scheduled",
			 "node=%u to_compare=%zu alike=%zu", started->life.id, s->due_count,
			 s->matching_count);
		started->life.compared = true;
	}
	return rc < 0 ? rc : 0;
}

static int await_collect_checksums(struct restart_check *s, const struct node_life *life,
				   size_t count)
{
	s->holder = arena_alloc(s->arena, count * sizeof(s->holder[0]) + 1);
	s->holders = count;
	for (size_t i = 0; i < count; i++) {
		struct holder *h = &s->holder[i];

		h->life = life[i];
		h->rc = await_store_sums(s->keeper->cluster.store, life[i].id, s->epoch, 0,
					 PARTITIONS, SUMS_MS, s->arena, &h->sums);
		if (h->rc == -ECANCELED)
			return h->rc;
	}
	return 0;
}

/* A daemon that sends heartbeats but does not respond yet is left for a later round. */
static bool is_ready_for_check(const struct holder *h)
{
	if (h->life.compared)
		return false;
	return h->rc < 0 ? h->life.silent
			 : !h->sums.known || h->sums.incarnation == h->life.incarnation;
}

/*
 * Finds the partitions that have a member down. Comparing them now would be futile; they are
 * compared when the member returns or is replaced.
 */
static bool *find_degraded_partitions(struct keeper *k, struct arena *a,
				      const struct cluster_map *map)
{
	bool *is_short = arena_alloc(a, PARTITIONS * sizeof(*is_short));

	for (unsigned part = 0; part < PARTITIONS; part++) {
		const uint16_t *row = map_row(map, part);

		is_short[part] = false;
		for (unsigned i = 0; i < map->replicas; i++)
			is_short[part] |= !store_node_up(k->cluster.store, row[i]);
	}
	return is_short;
}

static int await_check_strays(struct keeper *k, struct arena *a, uint16_t node)
{
	const struct cluster_map *map;
	int64_t epoch = cluster_epoch(&k->cluster);
	uint16_t *part = arena_alloc(a, PARTITIONS * sizeof(*part));
	struct store_sums sums;
	size_t parts;
	int rc = await_store_sums(k->cluster.store, node, epoch, 0, PARTITIONS, SUMS_MS, a,
				  &sums);

	if (rc < 0 || !sums.known || epoch != cluster_epoch(&k->cluster))
		return rc == -ECANCELED ? rc : 0;
	map = &map_watch_view(k->cluster.map)->map;
	parts = strays_find(&k->strays, map, find_degraded_partitions(k, a, map), node, &sums,
			    part);
	if (parts == 0)
		return 0;
	rc = await_partitions_doubt(k->db, part, parts);
	if (rc < 0)
		strays_forget(&k->strays, node);
	else
		log_debug("a storage daemon has replicas of partitions that are not "
			  "assigned to it; partition checks scheduled",
			  "node=%u partitions=%zu", node, parts);
	return rc;
}

static int await_check_next_node(struct keeper *k, struct arena *a)
{
	uint16_t *node;
	size_t nodes = cluster_nodes_up(&k->cluster, a, &node);

	return nodes == 0 ? 0 : await_check_strays(k, a, node[k->strays.turn++ % nodes]);
}

int await_restart_check_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct restart_check s = {.keeper = k, .arena = arena_new()};
	struct node_life *life = NULL;
	int rc = await_job_has_work(job, WORK_RESTARTS)
			 ? await_node_lives(k->db, s.arena, &life)
			 : 0;

	s.epoch = cluster_epoch(&k->cluster);
	if (rc > 0)
		rc = await_collect_checksums(&s, life, (size_t)rc);
	else if (rc == 0 && !job_may_skip(job))
		rc = await_check_next_node(k, s.arena);
	for (size_t i = 0; i < s.holders && rc >= 0; i++)
		if (is_ready_for_check(&s.holder[i]))
			rc = await_check_restart(&s, &s.holder[i]);
	arena_free(s.arena);
	return rc;
}
