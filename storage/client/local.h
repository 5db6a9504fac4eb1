/*
 * Reads chunks directly from files on this machine. The files come from a source: a local
 * daemon (local_link.h) or the gateway's chunk cache (cache.h).
 *
 * The source returns a replica's location, which serves all reads of that chunk for
 * LOCAL_REPLICA_MS. Keeping it for longer would hold on to the space of removed files. Only
 * data in the page cache is read, so the event loop never waits for the disk. If a local read
 * is not possible, the caller requests the data from a daemon, which also handles corrupt
 * replicas.
 */
#pragma once

#include "proto/async/buf.h"
#include "proto/async/page_cache.h"
#include "proto/wire/local.h"

struct store_client;
struct local;
struct local_replica;
struct local_read;

#define LOCAL_REPLICA_MS   5000
#define LOCAL_REPLICAS_MAX 512 /* each holds a descriptor and maps up to 4 MiB */
#define LOCAL_BUCKETS	   64
#define LOCAL_PIECES	   (WIRE_CHUNK_MAX / WIRE_PIECE_MAX)

struct local_source {
	/* Returns false, or calls local_respond() later. */
	bool (*locate)(struct local *l, struct local_request *q);
	/* A file failed verification, and is closed next. NULL for a daemon's files. */
	void (*on_damaged)(struct local *l, const struct wire_pair *chunk);
};

/* The open and requested replicas of one source. */
struct local {
	struct store_client *client;
	const struct local_source *source;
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
	struct local_replica *replica; /* NULL: idle */
	uint32_t offset, length;
	int64_t started_us;
	struct deferred turn;
	local_read_fn *done;
	TAILQ_ENTRY(local_read) link; /* in its replica's list */
};

void local_init(struct local *l, struct store_client *client,
		const struct local_source *source);
/* Closes all replicas, and fails all pending reads. */
void local_close(struct local *l);
/* Closes expired replicas. Returns true if a response of the source is overdue. */
bool local_expire(struct local *l, int64_t now_ms);
/* The source's response to a request. Takes ownership of `fd`, which is negative on failure. */
void local_respond(struct local *l, const struct local_response *a, int fd);
/* Provides verified piece `i` of a requested chunk, which serves reads until the response. */
void local_add_piece(struct local *l, const struct wire_pair *chunk, unsigned i,
		     struct buf *piece);

/*
 * Starts a read, or returns false if that is not possible. `done` is never called from within
 * this function. The caller must have reserved `length` bytes in the pool, as for
 * store_get_start().
 */
bool local_read_start(struct local_read *r, struct local *l, const struct wire_pair *chunk,
		      uint32_t offset, uint32_t length, local_read_fn *done);
void local_read_cancel(struct local_read *r);
/* Cancels a read because another node was faster. */
void local_read_cancel_slow(struct local_read *r);

/*
 * True if this source was asked to prefetch the chunk and is not known to have failed. Reading
 * from another node would then cause a second disk read.
 */
bool local_replica_prefetched(const struct local *l, const struct wire_pair *chunk);

/*
 * Announces an upcoming read: requests the chunk's location, unless it is known. The source
 * responds after prefetching the range. Returns false if the request cannot be sent.
 */
bool local_replica_prefetch(struct local *l, const struct wire_pair *chunk, uint32_t offset,
			    uint32_t length);

/*
 * Holds a replica so that its data can be sent directly from the file, without a buffer.
 * Returns NULL if its location is not known yet.
 */
struct local_replica *local_replica_hold(struct local *l, const struct wire_pair *chunk);
/*
 * Verifies about `wanted` bytes from `offset`, up to `end`, and returns their file range.
 * Returns false if that is no longer possible, for example after LOCAL_REPLICA_MS.
 */
bool local_replica_verify_range(const struct local_replica *c, uint32_t offset, uint32_t end,
				size_t wanted, struct file_range *out);
/* Releases the replica and records how many bytes were sent from it. */
void local_replica_release(struct local_replica *c, uint64_t bytes);
