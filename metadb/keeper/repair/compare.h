/*
 * Compares one partition: the rows in PostgreSQL against what the nodes have listed. Pure.
 *
 * The nodes were listed before the rows were read. Therefore
 *   a listed chunk without a row, and of no open upload, is garbage and will never be needed;
 *   a row whose chunk no node listed may be newer than the lists: it is only a suspect.
 * A chunk under another generation does not count as a replica, but its bytes can be copied.
 * A replica that is listed as suspect is no source either, and is deleted like a good one.
 *
 * Mostly nothing differs. Sums (proto/model/partition_sum.h) show that without a list.
 *
 * While a copy of the partition moves, its target is to have whatever members have. What is
 * left of deleted and of lost blobs is not repaired; but members get it from a node that is to
 * be emptied.
 */
#pragma once

#include "metadb/cluster/partitions.h"
#include "metadb/keeper/repair/pulls.h"
#include "proto/base/arena.h"
#include "proto/model/cluster.h"
#include "proto/model/partition_sum.h"
#include "proto/wire/pair.h"

struct node_list {
	uint16_t node;
	bool known; /* the node has answered; otherwise its chunks are unknown */
	uint64_t incarnation;
	struct wire_pair *pair;
	size_t count;
	bool summed; /* it has told the sum of what it has: without pairs, that does */
	struct partition_sum sum;
};

struct compare_input {
	const uint16_t *member; /* of the map's row */
	unsigned replicas;
	unsigned kept_spares; /* behind the members: their additional copies stay */
	uint16_t target;      /* of the copy that moves; 0: none does */
	const struct leaving_node *leaving;
	size_t leavings;
	const struct partition_pair *pair; /* rows, sorted */
	size_t pairs;
	struct partition_sum earlier; /* of the rows on previous pages, for compare_sums() */
	const int64_t *open;	      /* gens, sorted */
	size_t open_count;
	const struct node_list *list; /* one a live node */
	size_t lists;
	unsigned turn; /* with another one, copies come from other nodes */
};

struct compare_drop {
	uint16_t node;
	bool extra; /* an additional replica at a node that is no member; otherwise garbage */
	struct wire_pair pair;
};
struct comparison {
	bool members_known; /* all of them answered, or are out */
	bool all_known;	    /* all live nodes did */
	bool damaged;	    /* a node has listed a replica as suspect */
	bool moving;	    /* a copy moves: */
	bool full; /* its target, and all members, have what any node could give them */
	struct pull *pull;
	size_t pulls;
	struct compare_drop *drop;
	size_t drops;
	struct partition_pair *suspect; /* live chunks whose bytes no node listed */
	size_t suspects;
	struct partition_pair *found; /* chunks of lost blobs whose bytes a node listed */
	size_t founds;
	size_t missing; /* missing replicas of members, also those that no node can provide */
	size_t copies;	/* pairs listed in all */
	/* Set by comparison_merge(): */
	bool truncated; /* some pulls, drops or suspects were left for the next comparison */
	struct {
		size_t suspects, extra, garbage;
	} total; /* including those */
};

void compare(struct arena *a, const struct compare_input *in, struct comparison *out);
/*
 * Adds the result of a partition's next page to `all`, whose arrays are on the heap. Each keeps
 * `most` entries. Pulls are limited per target, so that a full disk cannot displace the others,
 * and the most urgent ones are kept.
 */
void comparison_merge(struct comparison *all, const struct comparison *page, size_t most);
#define COMPARISON_EMPTY \
	((struct comparison){.members_known = true, .all_known = true, .full = true})
void comparison_free(void *merged);
/*
 * Instead of compare(), without any lists: every member that has answered has what the rows
 * say, and so has the target; nobody else has anything. false: that is not so, or something is
 * lost; then it takes lists.
 */
bool compare_sums(const struct compare_input *in, struct comparison *out);
/* Adds the rows to in->earlier. false: some belong to lost blobs. */
bool sum_rows(const struct compare_input *in, struct partition_sum *out);
/* Is that possible, as far as sums tell without the rows? */
bool sums_agree(const uint16_t *member, unsigned replicas, const struct node_list *list,
		size_t lists);
/* There is nothing to repair, and all members have answered. */
bool comparison_clean(const struct comparison *c);

/* The pair (or, with any_gen, any copy of its digest) is listed, and not as suspect. */
bool node_list_has(const struct node_list *list, const unsigned char digest[32], uint64_t gen,
		   bool any_gen);

/* The highest listed generation that the server, read afterwards, has never given out: it was
 * restored from a backup. 0: none. */
int64_t unknown_gen(const struct node_list *list, size_t lists,
		    const struct partition_rows *rows);
