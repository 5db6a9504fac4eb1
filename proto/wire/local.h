/*
 * Local reads: a process on the daemon's machine requests the location of a replica. The daemon
 * replies with a file descriptor, an offset and the CRC32C of each block, and the client reads
 * the file itself. This avoids most of the cost of a large read.
 *
 * Messages are plain structs sent as Unix socket datagrams, since both sides run on one
 * machine. The socket has an abstract name with the daemon's UUID, so it is visible within one
 * network namespace and needs no directory. Any process can connect to such a name, so each
 * side verifies that the other runs as root or as the registry's user (proto/base/account.h).
 */
#pragma once

#include "proto/wire/wire.h"

#define LOCAL_BLOCKS (WIRE_CHUNK_MAX / WIRE_BLOCK)

struct local_request {
	uint64_t id;	       /* 0: only reports `reads` and `bytes` */
	struct wire_pair pair; /* gen: preferred; any generation has the same bytes */
	/* The range to be read next. The daemon replies once it is in memory. */
	uint32_t offset, length;
	/* Local reads since the last message. */
	uint64_t reads;
	uint64_t bytes;
};

/* With a descriptor if status is 0. */
struct local_response {
	uint64_t id;
	int64_t status;	 /* 0, or an enum err; other fields are then invalid */
	uint64_t gen;	 /* of the replica */
	uint64_t offset; /* of its first byte */
	uint32_t total;	 /* length of the chunk */
	uint32_t crc[LOCAL_BLOCKS];
};

/* Both return a non-blocking descriptor, or -errno. */
int local_listen(const char *uuid) MUST_CHECK;
int local_connect(const char *uuid) MUST_CHECK;
/*
 * Returns -EAGAIN if no connection is pending, or ERR_DENIED if the peer runs as another user.
 */
int local_accept(int listener) MUST_CHECK;

/*
 * `descriptor` is -1 for none, and remains owned by the caller. Returns -EAGAIN if the socket
 * is full.
 */
int local_send(int fd, const void *message, size_t size, int descriptor) MUST_CHECK;
/*
 * *descriptor is -1, or must be closed by the caller. Returns 0, -EAGAIN, ERR_PEER_GONE, or
 * ERR_PROTOCOL if the message has the wrong size.
 */
int local_receive(int fd, void *message, size_t size, int *descriptor) MUST_CHECK;
