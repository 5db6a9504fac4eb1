/*
 * The Unix socket to a daemon on the same machine, over which the daemon provides the files of
 * its replicas (proto/wire/local.h) for local reads (local.h).
 */
#pragma once

#include "storage/client/local.h"

struct node;

struct local_link {
	struct local files; /* first */
	const char *uuid;
	struct watch watch; /* fd −1: no connection */
	int64_t retry_ms;   /* the earliest time to reconnect */
};

void local_link_init(struct node *n);
/* Connects if necessary. False: the daemon is on another machine, or has local reads off. */
bool local_link_up(struct local_link *k);
/* Disconnects, and fails all pending reads. */
void local_link_close(struct local_link *k);
/* Call it about once per second. */
void local_link_tick(struct local_link *k, int64_t now_ms);
