/*
 * Checks whether all chunks of a lost blob are available again. A large blob has chunks in
 * thousands of partitions, and each of their comparisons triggers this check. The first
 * partition with a missing chunk is therefore remembered, and the others are queried again only
 * when that partition has its chunk.
 */
#include "metadb/keeper/replication/blob_recovery.h"

#include "metadb/keeper/replication/inventory.h"
#include "proto/async/task.h"
#include "proto/base/log.h"

static bool nodes_have(const struct node_list *list, size_t nodes,
		       const struct partition_pair *pair)
{
	for (size_t k = 0; k < nodes; k++)
		if (list[k].known && node_list_has(&list[k], pair->digest, pair->gen, true))
			return true;
	return false;
}

/*
 * Lists the partitions of the first chunks, at most INVENTORY_LEAST of them. Returns the number
 * of leading chunks that are present. *asked receives the number of chunks covered.
 */
static int await_count_present(struct cluster *c, const struct partition_pair *pair,
			       size_t count, size_t *asked)
{
	struct arena *a = arena_new();
	struct node_list *list[INVENTORY_LEAST];
	uint16_t part[INVENTORY_LEAST];
	uint16_t *node;
	size_t nodes = cluster_nodes(c, a, &node);
	size_t parts = 0;
	size_t there = 0;
	int rc;

	for (*asked = 0; *asked < count; (*asked)++) {
		if (parts > 0 && part[parts - 1] == pair[*asked].part)
			continue;
		if (parts == INVENTORY_LEAST)
			break;
		part[parts++] = pair[*asked].part;
	}
	rc = await_cluster_list(c, a, cluster_epoch(c), part, parts, node, nodes, list);
	for (size_t at = 0; rc == 0 && there < *asked; there++) {
		at += part[at] != pair[there].part;
		if (!nodes_have(list[at], nodes, &pair[there]))
			break;
	}
	arena_free(a);
	return rc < 0 ? rc : (int)there;
}

/* Returns the index of the first chunk that no node has, or `count` if all are present. */
static int await_first_missing(struct cluster *c, const struct partition_pair *pair, int count)
{
	int at = 0;

	while (at < count) {
		size_t asked;
		int there = await_count_present(c, pair + at, (size_t)(count - at), &asked);

		if (there < 0)
			return there;
		at += there;
		if ((size_t)there < asked)
			break;
	}
	return at;
}

static int await_check_blob(struct blob_recovery *m, struct cluster *c, struct metadb *db,
			    uint64_t gen)
{
	struct arena *a = arena_new();
	struct partition_pair *pair;
	int count = await_lost_chunks(db, a, gen, &pair);
	int rc = count > 0 ? await_first_missing(c, pair, count) : count;

	if (rc >= 0 && rc < count) {
		m->lacks[gen % BLOB_RECOVERY_SLOTS].gen = gen;
		m->lacks[gen % BLOB_RECOVERY_SLOTS].part = pair[rc].part;
	} else if (rc > 0) {
		rc = await_blob_mark_found(db, gen);
		if (rc > 0)
			log_info("lost blob recovered", "gen=%llu chunks=%d",
				 (unsigned long long)gen, count);
	}
	arena_free(a);
	return rc < 0 ? rc : 0;
}

int await_recover_blobs(struct blob_recovery *m, struct cluster *c, struct metadb *db,
			uint16_t part, const struct partition_pair *found, size_t count)
{
	int rc = 0;

	for (size_t i = 0; i < count && rc == 0; i++) {
		uint64_t gen = found[i].gen;

		if (m->lacks[gen % BLOB_RECOVERY_SLOTS].gen != gen ||
		    m->lacks[gen % BLOB_RECOVERY_SLOTS].part == part)
			rc = await_check_blob(m, c, db, gen);
	}
	return rc;
}
