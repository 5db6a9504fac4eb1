/*
 * Chunk size limits, and the messages that write and read a chunk. wire.h defines their
 * headers.
 */
#pragma once

#include <stdint.h>

#include "proto/model/digest.h"
#include "proto/wire/chunk_cipher.h"
#include "proto/wire/pair.h"

#define WIRE_CHUNK_MAX	((uint32_t)4 * 1024 * 1024)
#define WIRE_PIECE_MAX	((uint32_t)1024 * 1024) /* of one GET */
#define WIRE_BLOCK	((uint32_t)64 * 1024)	/* has a CRC32C; from the chunk's start */
#define WIRE_CRC_MAX	(WIRE_PIECE_MAX / WIRE_BLOCK)
#define WIRE_BLOCKS_MAX (WIRE_CHUNK_MAX / WIRE_BLOCK)
#define WIRE_INLINE_MAX ((uint32_t)256 * 1024) /* longer PUTs need a RESERVE */

/* Per-block checksums that the sender records while it hashes a chunk. */
struct wire_block_sums {
	uint32_t crc[WIRE_BLOCKS_MAX];			  /* taken before the block is hashed */
	struct sha256_midstate midstate[WIRE_BLOCKS_MAX]; /* after each complete block */
};

/* Reserve memory for a chunk. The ticket is valid for one PUT, for a few seconds. */
struct wire_reserve {
	uint32_t len;
};
struct wire_reserved {
	uint64_t ticket;
};
/* Release a reservation whose PUT was cancelled. */
struct wire_release {
	uint64_t ticket;
};

/*
 * The payload is the chunk. The daemon replies once it is durable, and hashes it if `crc` is
 * absent.
 */
struct wire_put {
	struct wire_pair pair;
	uint64_t ticket;	       /* 0: inline, at most WIRE_INLINE_MAX */
	uint32_t crc[WIRE_BLOCKS_MAX]; /* of each block, taken before the digest */
	unsigned crcs;		       /* 0, or all */
	/* NULL, or one per complete block, which lets the daemon hash blocks in parallel. */
	const struct sha256_midstate *midstates;
	/*
	 * An encrypted PUT has no payload, ticket or `crc`. The daemon sends an interim reply
	 * with a ticket, and then receives the payload on its write port.
	 */
	bool encrypted;
	struct chunk_cipher cipher;
	bool loopback; /* the payload takes that way too, but as plaintext */
};

static inline bool wire_put_uses_write_port(const struct wire_put *put)
{
	return put->encrypted || put->loopback;
}

/* Reads a range that starts on a WIRE_BLOCK boundary and ends on one or at the chunk's end. */
struct wire_get {
	struct wire_pair pair; /* gen: preferred; any generation has the same bytes */
	uint32_t offset, length;
};
/* Payload: one frame. */
struct wire_got {
	uint64_t gen;		    /* of the replica that was read */
	uint32_t total;		    /* length of the whole chunk */
	uint32_t crc[WIRE_CRC_MAX]; /* of each block in the payload */
	unsigned crcs;
};
