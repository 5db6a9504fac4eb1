/*
 * Writing a chunk: to all R members at once, done at W durable copies, the rest in the
 * background.
 *
 *   p = store_put_start(c, &chunk, sums, blocks, count, ms);    does not wait
 *   rc = await_store_put(p);                                    W copies are durable, or not
 *   rc = await_store_put_rest(p, 250);                          a moment for the others
 *   n = store_put_missing(p, nodes);                            members without a copy: record
 *   store_put_end(p);                                           always
 *
 * If a member is down, fails, or is slow while the quorum is open, the next spare of the row
 * gets a copy instead. That copy counts for the quorum, but the member's replica is still
 * missing. Only copies that a daemon acknowledged after its fdatasync count. After
 * store_put_end() copies in flight go on until their deadline and keep their bufs; if the
 * pool is nearly full, those queued for a slow node are canceled. A daemon with a newer epoch
 * refuses: then on_stale() is called, and the write goes on once under the new map.
 */
#pragma once

#include "proto/async/task.h"
#include "storage/client/client.h"

struct store_put;

/*
 * blocks: the chunk's bytes, at most 16 bufs, none empty, all but the last one exactly 256 KiB;
 * references are taken. chunk->len is their sum. Several puts may run at once for one upload.
 *
 * sums: may be NULL; they are copied. One daemon compares the checksums instead of hashing the
 * chunk. The others hash it, helped by the midstates, so that there is one in each quorum:
 * checksums do not tell that the digest itself is wrong. Every daemon that receives the chunk
 * on its write port hashes it.
 */
struct store_put *store_put_start(struct store_client *c, const struct wire_pair *chunk,
				  const struct wire_block_sums *sums, struct buf *const *blocks,
				  unsigned count, int64_t timeout_ms);

/* For code on the event loop: fn runs when the quorum is decided (rest: when no copy is in
 * flight any more). */
void store_put_on_quorum(struct store_put *p, void (*fn)(void *arg, int rc), void *arg);
void store_put_on_rest(struct store_put *p, void (*fn)(void *arg, int rc), void *arg);

/*
 * 0: at least W copies are durable. ERR_UNAVAILABLE: they cannot be made now. ERR_BAD_DIGEST: a
 * daemon found that the bytes are not those of the digest or checksums. -ETIMEDOUT, -ECANCELED.
 */
int await_store_put(struct store_put *p) MUST_CHECK;
/* Until every member acknowledged or cannot any more, at most ms. -ECANCELED is the only error.
 */
int await_store_put_rest(struct store_put *p, int64_t ms) MUST_CHECK;

/* 1: not decided yet; otherwise the result of await_store_put(). */
int store_put_result(const struct store_put *p);
/* No copy is in flight any more, and none will be. */
bool store_put_settled(const struct store_put *p);
/* The epoch under which the copies were made: goes into the chunk's row. */
int64_t store_put_epoch(const struct store_put *p);
/*
 * Members of the partition that have not acknowledged so far: their replicas are missing. If
 * none is missing, a spare that has stood in for a slow one: it may have a replica too many.
 * Returns how many.
 */
unsigned store_put_missing(const struct store_put *p, uint16_t nodes[MAP_REPLICAS_MAX]);
/* The same as a bit set: bit i for the i-th member of the row has acknowledged. */
unsigned store_put_acked(const struct store_put *p);

/* Always call it, on every path, also before a quorum. Frees the handle. */
void store_put_end(struct store_put *p);
