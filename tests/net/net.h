/*
 * A storage cluster in a test program: real daemons as child processes on loopback, and in this
 * process a keeper that does nothing but answer announcements, a buffer pool and a client.
 *
 * A case is a function that runs as a task. CHECK() ends the program when it does not hold; the
 * daemons die with it.
 */
#pragma once

#include <stdio.h>
#include <stdlib.h>
#include <sys/types.h>

#include "proto/async/task.h"
#include "proto/async/zkeys.h"
#include "storage/client/admin.h"
#include "storage/client/client.h"
#include "storage/client/get.h"
#include "storage/client/put.h"
#include "storage/client/reader.h"

#define NET_DAEMONS 3
#define NET_WAIT_MS 120000 /* a bound for what would never happen: machines may be slow */

#define CHECK(condition)                                                           \
	do {                                                                       \
		if (!(condition)) {                                                \
			fprintf(stderr, "%s:%d: not so: %s\n", __FILE__, __LINE__, \
				#condition);                                       \
			exit(1);                                                   \
		}                                                                  \
	} while (0)

#define AWAIT(condition)                                   \
	for (int waited = 0; !(condition); waited += 10) { \
		CHECK(waited < NET_WAIT_MS);               \
		CHECK(await_sleep(10) == 0);               \
	}

struct net_daemon {
	pid_t pid;
	char dir[256];
	struct cluster_node node;
	uint64_t incarnation;
	int announced; /* messages in this life */
};

struct net {
	struct loop *loop;
	struct buf_pool *pool;
	struct store_client *client;
	struct zsock *keeper;
	char dir[200];
	const char *setting; /* of net_run() */
	char cluster_uuid[WIRE_UUID_MAX];
	int64_t epoch; /* what the keeper tells */
	struct net_daemon daemons[NET_DAEMONS];
	struct cluster_map map;
	bool adopt_stale; /* on_stale gives the client the new map */
	unsigned stale_calls;
	unsigned bad, missing;
	/* With net_keyed: the keeper's key, and the key list that it sends. */
	struct peer_key keeper_key;
	struct peer_list keys;
	unsigned char client_entry[PEER_ENTRY_BYTES];
};

/* The daemons do as if they were on other machines: nobody reads their files. */
extern bool net_remote;
/* Cluster keys are enabled, and the client has the role of a gateway. */
extern bool net_keyed;

/* Runs the case with all daemons up and the client knowing the map of epoch 1; returns 0. The
 * client and the daemons use a generous cluster.peer_timeout, and then `setting`: a flag, or
 * NULL. */
int net_run(const char *name, void (*fn)(struct net *), const char *setting);

/* Start daemon i (on the disk it has), kill it (waits for its end), signal it. */
void net_start(struct net *net, int i);
void net_kill(struct net *net, int i);
void net_signal(struct net *net, int i, int signo);
/* From a task: until the client sees the node up or down. */
void await_net_node(struct net *net, int i, bool up);
void await_net_all_up(struct net *net);
/* Opens the write link to the node with this ID. */
void await_net_write_link(struct net *net, uint16_t id);
/* The map of that epoch (all nodes, R = 3) to the client. */
void net_set_epoch(struct net *net, int64_t epoch);
/* Until all daemons know that epoch from the keeper. */
void await_net_epoch(struct net *net, int64_t epoch);
/* New connections use the key "gateway" or "keeper". */
void net_use_key(const struct net *net, const char *name);
/* Gives the client's key a role, or revokes it, and waits until all daemons know. */
void await_net_client_kind(struct net *net, enum peer_kind kind);
/* Anonymous resident memory of a daemon. */
size_t net_anonymous_bytes(const struct net *net, int i);
/* Bytes of a daemon's log on its disk. */
uint64_t net_segment_bytes(const struct net *net, int i);

/* A chunk whose bytes follow from seed; references to its blocks are the caller's. */
struct net_chunk {
	struct wire_pair pair;
	struct buf *blocks[16];
	unsigned count;
};
void await_net_chunk(struct net *net, uint32_t seed, uint32_t len, struct net_chunk *out);
void net_chunk_fini(struct net_chunk *c);
/* Put it and wait for the quorum; the handle stays open in *put when that is not NULL. */
int await_net_put(struct net *net, const struct net_chunk *c, struct store_put **put);
/* Put it until all daemons have it: the client drops the third copy for a slow daemon. */
void await_net_put_all(struct net *net, const struct net_chunk *c);
/* Read a range of the chunks and compare it with what their seeds say. */
int await_net_read(struct net *net, const struct wire_pair *chunks, const uint32_t *seeds,
		   size_t count, uint64_t offset, uint64_t length);
unsigned char net_byte(uint32_t seed, uint32_t offset);

/* connections.c: the local port of a connection to this one; 0: there is none. */
enum net_connection_state { NET_CONNECTED = 1, NET_CONNECTING = 2 };
unsigned net_connection(unsigned port, enum net_connection_state state);

/* fences.c, files.c, lazy_connect.c, local.c, map_change.c, spares.c, verifying.c: cases. */
void await_net_fences(struct net *net);
void await_net_files(struct net *net);
void await_net_few_files(struct net *net);
void await_net_first_use(struct net *net);
void await_net_no_payload(struct net *net);
void await_net_local(struct net *net);
void await_net_elsewhere(struct net *net);
void await_net_stand_in(struct net *net);
void await_net_stand_still(struct net *net);
void await_net_another_answers(struct net *net);
void await_net_slow_on_new_map(struct net *net);
void await_net_silent_on_new_map(struct net *net);
void await_net_stand_in_on_new_map(struct net *net);
void await_net_wrong_digest(struct net *net);
void await_net_flipped_bit(struct net *net);

/* idle.c: cases; the second needs net_keyed. */
void await_net_idle_links(struct net *net);
void await_net_idle_failures(struct net *net);

/* encrypted.c, key_rotation.c: cases that need net_keyed. */
void await_net_tampering(struct net *net);
void await_net_replay(struct net *net);
void await_net_revoked_key(struct net *net);
void await_net_fallback(struct net *net);
void await_net_key_rotation(struct net *net);

/* copies.c: flip a bit in the middle of the payload, wherever that lies in the daemon's
 * segments. */
bool net_flip_bit(const char *daemon_dir, uint32_t seed);
/* Does the node list this pair? */
bool await_net_has(struct net *net, uint16_t node, const struct wire_pair *pair);
/* All partitions in pages of 100, in order; how many of these are among them. */
size_t await_net_count(struct net *net, uint16_t node, const struct wire_pair *pairs, size_t n);
