/* Groups storage daemons by their reported hosts, and finds replicas that share a host. */
#include "metadb/cluster/hosts.h"

#include <string.h>

#include "metadb/core/metadb_private.h"

static bool outranks(const struct layout_node *a, const struct layout_node *b)
{
	if ((a->host_group == 0) != (b->host_group == 0))
		return a->host_group != 0;
	return a->reachable != b->reachable ? a->reachable : a->on_host_us > b->on_host_us;
}

/* The daemon that represents this one's host: normally, the one that arrived first. */
static const struct layout_node *find_senior(const struct layout *l,
					     const struct layout_node *of)
{
	const struct layout_node *best = NULL;

	for (const struct layout_node *n = l->node; n < l->node + l->nodes; n++)
		if (n->reports_host && n->state != NODE_OUT && strcmp(n->host, of->host) == 0 &&
		    (best == NULL || outranks(n, best)))
			best = n;
	return best == NULL ? of : best;
}

static bool is_settled(const struct layout_node *n, int64_t settle_ms)
{
	return n->reports_host && n->reachable && n->on_host_us / 1000 >= settle_ms;
}

/* The new ID of a group: that of a settled senior member, or else of an unsettled member. */
static uint16_t continue_group(const struct layout *l, uint16_t group, int64_t settle_ms)
{
	uint16_t id = 0;

	for (size_t i = 0; i < l->nodes; i++) {
		if (l->node[i].host_group != group || !l->node[i].reports_host)
			continue;
		if (!is_settled(&l->node[i], settle_ms))
			id = l->node[i].id;
		else if (find_senior(l, &l->node[i]) == &l->node[i])
			return l->node[i].id;
	}
	return id;
}

static uint16_t find_group(const struct layout *l, size_t i, int64_t settle_ms)
{
	const struct layout_node *n = &l->node[i];

	if (n->host_group == 0 || is_settled(n, settle_ms))
		n = find_senior(l, n);
	if (n->host_group == 0 || is_settled(n, settle_ms))
		return n->id;
	return continue_group(l, n->host_group, settle_ms);
}

bool layout_group_hosts(struct layout *l, int64_t settle_ms, struct arena *a)
{
	uint16_t *group = arena_alloc(a, l->nodes * sizeof(*group) + 1);
	bool begun = false, complete = true, changed = false;

	/* The first groups wait for a rolling update, so that no replica moves twice. */
	for (const struct layout_node *n = l->node; n < l->node + l->nodes; n++) {
		begun |= n->host_group != 0 || is_settled(n, settle_ms);
		complete &= n->reports_host || n->state != NODE_ACTIVE;
	}
	if (!begun && !complete)
		return false;
	for (size_t i = 0; i < l->nodes; i++)
		group[i] = l->node[i].reports_host ? find_group(l, i, settle_ms) : 0;
	for (size_t i = 0; i < l->nodes; i++) {
		changed |= l->node[i].host_group != group[i];
		l->node[i].host_group = group[i];
	}
	return changed;
}

int await_host_groups_store(struct metadb *db, const struct layout *l, struct arena *a)
{
	uint16_t *id = arena_alloc(a, 2 * l->nodes * sizeof(*id)), *group = id + l->nodes;

	for (size_t i = 0; i < l->nodes; i++) {
		id[i] = l->node[i].id;
		group[i] = l->node[i].host_group;
	}
	return await_db_exec(db, DB_WRITE("SELECT 0 FROM host_groups_set($1, $2)",
					  db_int4s(id, l->nodes), db_int4s(group, l->nodes)));
}

/* One for each node ID. The counts of a host are those of its senior daemon. */
struct tally {
	uint16_t senior; /* 0: the replicas of this node do not count */
	unsigned all, quorum;
};

static void tally_partition(const struct cluster_map *map, unsigned part, struct tally *t,
			    size_t ids)
{
	const uint16_t *row = map_row(map, part);
	uint16_t host[MAP_REPLICAS_MAX];
	unsigned members = 0;

	for (unsigned i = 0; i < map->replicas; i++)
		if (row[i] < ids && t[row[i]].senior != 0)
			host[members++] = t[row[i]].senior;
	for (unsigned i = 0; i < members; i++) {
		unsigned together = 1;

		for (unsigned k = 0; k < i; k++)
			together += host[k] == host[i];
		t[host[i]].all += together == members;
		t[host[i]].quorum += together == map_write_quorum(map->replicas);
	}
}

struct host_risks layout_host_risks(const struct layout *l, struct arena *a)
{
	size_t ids = l->nodes == 0 ? 1 : l->node[l->nodes - 1].id + 1u;
	struct tally *t = memset(arena_alloc(a, ids * sizeof(*t)), 0, ids * sizeof(*t));
	struct host_risks r = {"", "", 0};

	for (size_t i = 0; i < l->nodes; i++) {
		const struct layout_node *n = &l->node[i];

		if (n->state != NODE_OUT)
			t[n->id].senior = n->reports_host ? find_senior(l, n)->id : n->id;
		r.hosts += n->reports_host && t[n->id].senior == n->id;
	}
	for (unsigned p = 0; r.hosts > 0 && p < PARTITIONS; p++)
		tally_partition(&l->map, p, t, ids);
	for (const struct layout_node *n = l->node; n < l->node + l->nodes; n++)
		if (n->reports_host && t[n->id].all > 0)
			r.all_replicas =
				arena_printf(a, "%s%s holds all replicas of %u partitions\n",
					     r.all_replicas, n->host, t[n->id].all);
		else if (n->reports_host && t[n->id].quorum > 0)
			r.write_quorum =
				arena_printf(a, "%s%s holds a write quorum of %u partitions\n",
					     r.write_quorum, n->host, t[n->id].quorum);
	return r;
}
