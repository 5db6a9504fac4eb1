/*
 * Reads chunks directly from the disk of a daemon on the same machine.
 *
 * The daemon returns a replica's location (proto/wire/local.h), which serves all reads of that
 * chunk for LOCAL_REPLICA_MS. Keeping it for longer would hold on to the space of removed
 * files. Only data in the page cache is read, so the event loop never waits for the disk. If a
 * local read is not possible, the caller requests the data from the daemon, which also handles
 * corrupt replicas.
 */
#pragma once

#include "proto/async/buf.h"
#include "proto/async/page_cache.h"
#include "proto/wire/local.h"

struct node;
struct local_replica;
struct local_read;

#define LOCAL_REPLICA_MS   5000
#define LOCAL_REPLICAS_MAX 512 /* each holds a descriptor and maps up to 4 MiB */
#define LOCAL_BUCKETS	   64

/* The local-read state of one node. */
struct local {
	struct watch watch; /* fd −1: no connection */
	int64_t retry_ms;   /* the earliest time to reconnect */
	uint64_t last_request_id;
	uint64_t reads, bytes;				    /* not yet reported to the daemon */
	TAILQ_HEAD(local_replicas, local_replica) replicas; /* most recently used first */
	LIST_HEAD(, local_replica) bucket[LOCAL_BUCKETS];   /* the same, by digest */
	unsigned count;
};

/*
 * `piece` holds `length` verified bytes of the replica with generation `gen`, and the callback
 * owns the reference. It is NULL if the local read was not possible.
 */
typedef void local_read_fn(struct local_read *r, struct buf *piece, uint64_t gen);

/* Embedded in its owner; zeroed is idle. */
struct local_read {
	struct node *node;
	struct local_replica *replica; /* NULL: idle */
	uint32_t offset, length;
	int64_t started_us;
	struct deferred turn;
	local_read_fn *done;
	TAILQ_ENTRY(local_read) link; /* in its replica's list */
};

void local_init(struct local *l);
/* Disconnects, and fails all pending reads. */
void local_close(struct node *n);
/* Closes expired replicas. Call it about once per second. */
void local_tick(struct node *n, int64_t now_ms);

/*
 * Starts a read, or returns false if that is not possible. `done` is never called from within
 * this function. The caller must have reserved `length` bytes in the pool, as for
 * store_get_start().
 */
bool local_read_start(struct local_read *r, struct node *n, const struct wire_pair *chunk,
		      uint32_t offset, uint32_t length, local_read_fn *done);
void local_read_cancel(struct local_read *r);
/* Cancels a read because another node was faster. */
void local_read_cancel_slow(struct local_read *r);

/*
 * True if this node was asked to prefetch the chunk and is not known to have failed. Reading
 * from another node would then cause a second disk read.
 */
bool local_replica_prefetched(const struct node *n, const struct wire_pair *chunk);

/*
 * Announces an upcoming read: requests the chunk's location, unless it is known. The daemon
 * responds after prefetching the range. Returns false if the request cannot be sent.
 */
bool local_replica_prefetch(struct node *n, const struct wire_pair *chunk, uint32_t offset,
			    uint32_t length);

/*
 * Holds a replica so that its data can be sent directly from the file, without a buffer.
 * Returns NULL if its location is not known yet.
 */
struct local_replica *local_replica_hold(struct node *n, const struct wire_pair *chunk);
/*
 * Verifies some bytes from `offset`, up to `end`, and returns their file range. Returns false
 * if that is no longer possible, for example after LOCAL_REPLICA_MS.
 */
bool local_replica_verify_range(const struct local_replica *c, uint32_t offset, uint32_t end,
				struct file_range *out);
/* Releases the replica and records how many bytes were sent from it. */
void local_replica_release(struct local_replica *c, uint64_t bytes);
