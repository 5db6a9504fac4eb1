/*
 * Checks whether all chunks of a lost blob are available again. A large blob has chunks in
 * thousands of partitions, and each of their comparisons triggers this check. The first
 * partition with a missing chunk is therefore remembered, and the others are queried again only
 * when that partition has its chunk.
 */
#include "metadb/keeper/repair/blob_recovery.h"

#include <sys/param.h>

#include "proto/async/task.h"
#include "proto/base/log.h"

constexpr int BATCH = 16;

/* Returns the index at which the first chunk that no node has is stored, or `count` if all are
 * present. */
static int await_first_missing(struct cluster *c, struct arena *a, struct partition_pair *pair,
			       int count)
{
	uint16_t *node;
	size_t nodes = cluster_nodes(c, a, &node);

	for (int at = 0; at < count; at += BATCH) {
		size_t missing = (size_t)MIN(count - at, BATCH);

		if (await_cluster_missing(c, cluster_epoch(c), node, nodes, pair + at,
					  &missing) == -ECANCELED)
			return -ECANCELED;
		if (missing > 0)
			return at;
	}
	return count;
}

static int await_check_blob(struct blob_recovery *m, struct cluster *c, struct metadb *db,
			    uint64_t gen)
{
	struct arena *a = arena_new();
	struct partition_pair *pair;
	int count = await_lost_chunks(db, a, gen, &pair);
	int rc = count > 0 ? await_first_missing(c, a, pair, count) : count;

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
