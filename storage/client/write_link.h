/*
 * The connection to a daemon's write port, which carries the payloads of large PUTs
 * (proto/wire/README.md).
 *
 * It is opened on the first large write to a daemon that has a cluster key. PUTs wait briefly
 * for it, unless the previous attempt failed or was slow. They use the bulk connection instead
 * if the port is slow or unreachable, or if the daemon does not offer one.
 */
#pragma once

#include "proto/async/zsock.h"
#include "proto/wire/wire.h"

struct node;

struct write_link {
	struct zsock *socket; /* NULL: none */
	bool wants_offer;     /* pings request a token */
	bool used;	      /* `socket` has been up */
	bool broken;	      /* its token is spent, so the next tick closes it */
	bool in_doubt;	      /* the last attempt to connect has not succeeded in time */
	bool waiting;	      /* PUTs wait for this attempt */
	bool loopback;	      /* it stays on this machine, and carries plaintext */
	int64_t opened_ms;    /* when `socket` was created */
	int64_t retry_ms;     /* the earliest time to reconnect */
	int64_t wait_until_ms;
};

bool write_link_up(const struct node *n);
/* True if it is up, or if a PUT may wait for it. Requests an offer if necessary. */
bool write_link_usable(struct node *n);
/* Connects, if an offer was requested and the daemon has made one. */
void write_link_connect(struct node *n, const struct wire_write_offer *offer);
/* None of its PUTs may be in flight. Do not call it from this link's callbacks. */
void write_link_close(struct node *n);
/* paused_ms: as for node_tick(). */
void write_link_tick(struct node *n, int64_t now_ms, int64_t paused_ms);

/* Queues the payload for a ticket, and takes its own references. Returns false if it cannot. */
bool write_link_send(struct node *n, uint64_t ticket, struct buf *const *parts,
		     unsigned count) MUST_CHECK;
