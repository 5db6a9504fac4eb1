/*
 * The work list of comparisons between PostgreSQL and the storage daemons (table
 * partition_owes), and the rows to compare with.
 *
 * Keepers share the list. A claim hides a row from others for the time of its lease, or until
 * its keeper is dead. await_partitions_finish() deletes the row if its stamp is still the
 * claimed one, or makes it visible again. To compare, list the nodes FIRST and read the rows
 * afterwards: only then is a chunk without a row garbage for certain. Result codes:
 * metadb/core/metadb.h. Times in milliseconds.
 */
#pragma once

#include "metadb/core/metadb.h"

/* One row of the work list. node: whose replicas are missing; 0: a comparison without a known
 * cause. */
struct partition_claim {
	uint16_t part;
	uint16_t node;
	int64_t stamp;
	enum partition_verdict {
		PARTITION_CLEAN,       /* compared, nothing to do: the row is deleted */
		PARTITION_REPAIRED,    /* something was repaired: compare again at once */
		PARTITION_RETRY_LATER, /* a node is down or a repair failed: try again later */
		PARTITION_GOES_ON,     /* there is more to copy than in one go: at once */
	} verdict;
};

/*
 * The heartbeat of a keeper. incarnation: a random number at each start. Ends the claims of
 * dead keepers: those with the same `endpoint`, at which only one process at a time can listen,
 * and those without a heartbeat for `silence_ms`. The number of ended claims.
 */
int await_keeper_heartbeat(struct metadb *db, int64_t incarnation, const char *endpoint,
			   int64_t silence_ms) MUST_CHECK;

/* Claims up to `most` rows, urgent ones first, for `lease_ms`. Rows of nodes that are not in
 * `up` stay where they are. keeper: the claiming keeper's incarnation. The number of rows, in
 * the arena. */
int await_partitions_claim(struct metadb *db, struct arena *a, const uint16_t *up,
			   size_t up_count, unsigned most, int64_t lease_ms, int64_t keeper,
			   struct partition_claim **out) MUST_CHECK;
/* The same for the repairs and moves of these partitions, in this order. */
int await_degraded_claim(struct metadb *db, struct arena *a, const uint16_t *part, size_t parts,
			 const uint16_t *up, size_t up_count, unsigned most, int64_t lease_ms,
			 int64_t keeper, struct partition_claim **out) MUST_CHECK;
int await_partitions_finish(struct metadb *db, const struct partition_claim *claim,
			    size_t count) MUST_CHECK;
/* A storage daemon is there again, or has room: what waits is compared soon, and not when its
 * time comes. */
int await_partitions_retry(struct metadb *db) MUST_CHECK;

/* Adds partitions to the work list. node: 0, or the one that must be up for it; urgent: a
 * replica is missing. */
int await_partitions_due(struct metadb *db, const uint16_t *part, size_t count, uint16_t node,
			 bool urgent) MUST_CHECK;
/* The same for all partitions that have a chunk of a lost blob. */
int await_lost_partitions_due(struct metadb *db) MUST_CHECK;
/* The same for one bad or missing replica that a reader or writer met. */
int await_partition_due(struct metadb *db, uint16_t part, uint16_t node) MUST_CHECK;
/* Something was seen in these that their last comparisons did not see. Those under way end as
 * before, and are made once more. */
int await_partitions_doubt(struct metadb *db, const uint16_t *part, size_t count) MUST_CHECK;
/* Partitions whose last comparison is older than that, at most `most`. How many became due. */
int await_partitions_due_by_age(struct metadb *db, int64_t age_ms, unsigned most) MUST_CHECK;

struct node_life {
	uint16_t id;
	uint64_t incarnation;
	bool compared; /* since it has started, await_node_started() was called */
	bool silent;   /* it does not announce itself */
};
/* If a daemon has started since, all nodes; their number, 0: none has. The array is in the
 * arena. */
int await_node_lives(struct metadb *db, struct arena *a, struct node_life **out) MUST_CHECK;
/*
 * Records the start and makes these partitions due, in one transaction; those in `alike`, where
 * the node has what another member has, only if something is due there already. `epoch`: of the
 * map by which that was found out. 1: done; 0: there is a newer map.
 */
int await_node_started(struct metadb *db, const struct node_life *n, int64_t epoch,
		       const uint16_t *part, size_t count, const uint16_t *alike,
		       size_t alikes) MUST_CHECK;

/* What a storage daemon lacks. */
struct node_debt {
	uint16_t id;
	uint64_t incarnation;
	/* Its debts have been there since the last look at least, and it had told by then what
	 * it holds. */
	bool known;
	bool compared; /* it has told that */
	uint32_t parts;
};
struct node_debts {
	int64_t stamp; /* newest in the work list */
	struct node_debt *node;
	size_t count;
};
/* `last`: the previous look, zeros before the first. A write that does not wait for its slowest
 * copy is behind for a moment only, so what is newer than that look does not count. */
int await_node_debts(struct metadb *db, struct arena *a, const struct node_debts *last,
		     struct node_debts *out) MUST_CHECK;

/* A chunk that must have replicas, from the rows. */
struct partition_pair {
	unsigned char digest[32];
	uint64_t gen;
	uint32_t len;
	uint16_t part;
	bool dead; /* its generation waits to be purged: neither copied nor deleted */
	bool lost; /* its blob is known to be lost */
};
/* A copy of a partition that moves: the target wants everything that members have. */
struct partition_move {
	uint16_t part, from, to;
};
/* A node that is draining or out. */
struct leaving_node {
	uint16_t id;
	bool out; /* its copies do not count */
};
struct partition_rows {
	struct partition_pair *pair; /* in order of part, digest, gen; each once */
	size_t count;
	int64_t *open; /* generations of open uploads, sorted: their chunks may have no row yet
			*/
	size_t open_count;
	int64_t epoch; /* the newest one; do not compare with members of an older map */
	/* The server has given out generations up to last_gen, without those from skipped_from
	 * to skipped_to. */
	int64_t last_gen, skipped_from, skipped_to;
	bool adopted; /* false: not the adopted server, nothing may be deleted on its word */
	/* All transactions of this database before `number` have ended. Otherwise a push may be
	 * under way that has read an older epoch, and whose chunks are not seen here. */
	bool settled;
	struct partition_move *move; /* of these partitions */
	size_t moves;
	struct leaving_node *leaving;
	size_t leavings;
	bool extras_kept; /* there were more members lately: spares keep their copies */
};
/* The number of a transaction that begins now. */
int await_transaction_number(struct metadb *db, int64_t *number) MUST_CHECK;
/* Would rows that are read from now on be settled? */
int await_transactions_ended(struct metadb *db, int64_t number, bool *ended) MUST_CHECK;

/* The chunks in (after, last], in order of digest and generation. A reader that reaches `limit`
 * chunks lowers `last`. */
struct chunk_range {
	struct {
		unsigned char digest[32];
		uint64_t gen;
	} after, last;
	size_t limit;
	bool truncated; /* if false, the range has no end and `last` is unused */
};
bool chunk_range_ends_before(const struct chunk_range *r, const unsigned char digest[32],
			     uint64_t gen);
/* Ends the range at this chunk or earlier. */
void chunk_range_truncate(struct chunk_range *r, const unsigned char digest[32], uint64_t gen);
/* Reads the rows in the range with one statement on the primary, and so from one snapshot.
 * Without `dead`, it takes half the time, but no pair says whether it is dead. */
int await_partition_rows(struct metadb *db, struct arena *a, const uint16_t *part, size_t count,
			 struct chunk_range *range, int64_t number, bool dead,
			 struct partition_rows *out) MUST_CHECK;

/* Marks the blobs with these chunks as lost, after no node had the bytes. The number of
 * blobs. */
int await_blobs_mark_lost(struct metadb *db, const struct partition_pair *pair,
			  size_t count) MUST_CHECK;
/* The chunks of the lost blob with this generation, in order of part; their number, 0: there is
 * no such blob, or it is not lost. */
int await_lost_chunks(struct metadb *db, struct arena *a, uint64_t gen,
		      struct partition_pair **out) MUST_CHECK;
/* All chunks of that blob were found: it is not lost any more, and its partitions are due. 1;
 * 0: it was not lost. */
int await_blob_mark_found(struct metadb *db, uint64_t gen) MUST_CHECK;
