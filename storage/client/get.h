/*
 * Reading a piece of a chunk from the first replica that answers with good bytes.
 *
 * The order is: members of the partition that are up, the fastest one first; then spares; then
 * every other node that is up. The next node is asked when a copy is missing or bad, when a
 * node is lost, and when an answer takes longer than usual (hedging). The first good answer
 * wins. Each 64 KiB block is verified with its CRC32C. A bad copy is reported to the owner and
 * to its daemon, which verifies and drops it.
 */
#pragma once

#include "proto/async/task.h"
#include "storage/client/client.h"

struct store_get;

/*
 * 0: *piece holds `length` verified bytes (the callback owns the reference). ERR_NOT_FOUND: all
 * nodes of the map are up and none has it. ERR_UNAVAILABLE: some node could not be asked.
 * -ETIMEDOUT: no good answer in time.
 */
typedef void store_get_fn(void *arg, int rc, struct buf *piece);

/*
 * offset: a multiple of 64 KiB; length: 1…WIRE_PIECE_MAX, up to a multiple of 64 KiB or the
 * chunk's end. The caller has reserved `length` bytes in the pool, and gives them back when
 * done was called.
 */
struct store_get *store_get_start(struct store_client *c, const struct wire_pair *chunk,
				  uint32_t offset, uint32_t length, int64_t timeout_ms,
				  store_get_fn *done, void *arg);
/* The same without the gateway's chunk cache, which store_get_start() tries first. */
struct store_get *store_get_uncached(struct store_client *c, const struct wire_pair *chunk,
				     uint32_t offset, uint32_t length, int64_t timeout_ms,
				     store_get_fn *done, void *arg);
/* After done(): the bytes came from a disk of this machine, without its daemon. */
bool store_get_was_here(const struct store_get *g);
/* Always call it, also after done(). Cancels the get if it is not done. */
void store_get_end(struct store_get *g);

/* From a task: reserves, reads, gives the reservation back. Result as above, or -ECANCELED. */
int await_store_get(struct store_client *c, const struct wire_pair *chunk, uint32_t offset,
		    uint32_t length, int64_t timeout_ms, struct buf **piece) MUST_CHECK;
