/*
 * The daemon's state, and the life of one request in it.
 *
 * A request arrives on one of two ROUTER sockets, becomes a struct job, is handled by the
 * function in its row of the table of operations (server.c), and ends with exactly one
 * job_reply() or job_drop(). Everything here belongs to the loop's thread. Other threads may
 * only use what an operation hands to them, between submit and done.
 */
#pragma once

#include "proto/async/buf.h"
#include "proto/async/thread_pool.h"
#include "proto/async/zsock.h"
#include "proto/base/arena.h"
#include "proto/wire/wire.h"
#include "storage/daemon/client_latency.h"
#include "storage/daemon/disk_health.h"
#include "storage/daemon/fence.h"
#include "storage/daemon/reservation.h"
#include "storage/daemon/threads/committer.h"

struct peers;
struct keyring;
struct new_key;
struct read_port;
struct write_port;
struct checkpointer;

/* Most requests in flight; more are refused as too busy. */
#define SERVER_JOBS_MAX 8192
/* More than a client has requests in flight on a connection, because a full ROUTER pipe drops
 * replies. */
#define SERVER_HWM 1024

/* Writes the newest epoch to the disk: epoch.c. */
struct epoch_save {
	struct commit commit;
	struct server *server; /* NULL: none is under way */
	int64_t epoch;
	int rc;
};

struct server {
	struct loop *loop;
	struct buf_pool *pool;
	struct chunkstore *store; /* NULL: still recovering */
	struct thread_pool *threads;
	struct committer *committer;
	struct checkpointer *checkpointer;
	struct reservations *reservations;
	struct peers *peers;
	struct keyring *keyring; /* NULL: it listens to everybody */
	struct new_key *new_key; /* NULL: the same */
	struct zsock *control;
	struct zsock *bulk;
	struct read_port *read_port;
	struct write_port *write_port;
	char control_address[WIRE_ADDRESS_MAX]; /* as told to others */
	char bulk_address[WIRE_ADDRESS_MAX];
	struct timer resume_check; /* while the bulk socket is paused: may it be read again? */
	char uuid[WIRE_UUID_MAX];
	char cluster_uuid[WIRE_UUID_MAX]; /* "" until a keeper told it */
	uint64_t incarnation;
	int64_t epoch; /* highest known */
	struct epoch_save epoch_save;
	struct fence fence;
	struct wire_pg_position pg_position; /* highest known position */
	bool announced;			     /* a keeper has answered since the start */
	uint32_t owed;			     /* copies that it lacks: struct wire_announced */
	bool wrong_cluster; /* a keeper of another cluster answered: serve nobody */
	bool refused;	    /* by the keeper: the disk has left, or its key is revoked */
	bool name_taken;    /* the keeper has another active disk with this name */
	bool draining;
	/* The first and the last ping of a gateway that serves from a standby; 0: none */
	int64_t fallback_first_ms, fallback_last_ms;
	int64_t healthy_gateway_ms;    /* when the last ping of a healthy gateway expires */
	struct chunkstore_stats stats; /* a second old at most */
	struct disk_health health;
	size_t jobs;
	struct client_latency client_latency;
};

struct job {
	struct server *server;
	bool bulk; /* it came on the bulk socket */
	struct zpeer peer;
	struct peer_key key;	 /* the sender's */
	struct wire_request req; /* lists live in the arena */
	struct arena *arena;
	int64_t deadline_ms;
	int64_t arrived_us;
	struct buf *part[ZMSG_PARTS];
	unsigned parts;
	/* For the operation's handler. */
	struct work work;
	struct commit commit;
	struct fence_write write; /* PUT and DEL */
	struct fence_list list;
	struct buf_claim claim;
	struct reservation_wait wait;
	TAILQ_ENTRY(job) waiting; /* for its payload: write_port.c */
	int rc;
	void *state; /* in the arena */
};

/* Its start, or what others have to take for one. */
void server_begin_life(struct server *s);
/* Bind both sockets. All other members of s must be set. */
int server_open(struct server *s) MUST_CHECK;
/*
 * Bind them anew, where they were, with the key of now. All clients lose their connections, and
 * answers to requests in flight are dropped. -EADDRINUSE: not yet, call it again soon.
 */
int server_reopen(struct server *s) MUST_CHECK;
/* Refuse new requests; those in flight go on. */
void server_drain(struct server *s);
void server_close(struct server *s);

/* Note the epoch of a keeper: the highest one counts, and is saved. */
void server_note_epoch(struct server *s, int64_t epoch);
/* Begin to save the newest epoch if the disk has an older one. */
void server_save_epoch(struct server *s);
/* May it serve requests? It must belong to a cluster, and to that of the keeper that
 * answers. */
bool server_serves(const struct server *s);
unsigned server_state(const struct server *s); /* enum wire_state */
/* So many live bytes the disk can have: dead ones go when room is needed. Never 0, which would
 * be a size that is not known. */
uint64_t server_capacity(const struct server *s);

/*
 * Answer and free the job. `reply` is filled by the caller but for id, op and epoch; part (may
 * be NULL) is taken over. An answer that cannot be sent is dropped: the client is gone or does
 * not read, and will try again.
 */
void job_reply(struct job *j, struct wire_reply *reply, struct buf *part);
/* The same with nothing but a status. */
void job_status(struct job *j, int status, const char *text);
/* Sends a reply, and keeps the job. Returns false if the reply was dropped. */
bool job_interim_reply(struct job *j, struct wire_reply *reply);
/* Continues an encrypted PUT with its payload. Takes ownership of the message's parts. */
void job_resume(struct job *j, struct zmsg *msg);
/* Free the job without an answer, because nobody waits for it any more. */
void job_drop(struct job *j);
bool job_expired(const struct job *j);
/* The payload is not needed any more. */
void job_release_parts(struct job *j);

/* Shared by several operations. */
struct chunk_key job_key(const struct wire_pair *pair);
/* Verify the job's parts as that chunk, commit them, answer. `put` lives as long as the job. */
void job_store_chunk(struct job *j, const struct wire_put *put);

/* Handlers of operations, each in the file of its name: op_put.c, op_get.c, op_admin.c, pull.c.
 */
void on_reserve(struct job *j);
void on_release(struct job *j);
void on_put(struct job *j);
void on_get(struct job *j);
void on_ping(struct job *j);
void on_list(struct job *j);
void on_del(struct job *j);
void on_verify(struct job *j);
void on_pull(struct job *j);
