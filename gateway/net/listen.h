/*
 * The sockets on which the gateway serves users: bound once by the parent, shared by its
 * workers.
 */
#pragma once

#include "proto/base/err.h"

#define LISTEN_MAX 16

struct listen_set {
	unsigned count;
	int fd[LISTEN_MAX]; /* non-blocking, close-on-exec */
};

/*
 * Bind `addresses` (numeric, separated by commas) at `port`. An address family that this
 * machine does not have is left out with a warning, unless nothing is left. What is wrong is
 * logged.
 *
 * `given` are open sockets of another gateway, which goes on with them: one that has the right
 * address is moved to `out` (−1 in its place) instead of binding a new one.
 */
int listen_open(const char *addresses, int port, struct listen_set *given,
		struct listen_set *out) MUST_CHECK;
/* Likewise one socket on "HOST:PORT"; its file, or −errno. Nothing is logged. */
int listen_open_one(const char *address, struct listen_set *given) MUST_CHECK;
/*
 * Rejects new connections permanently, for all processes that share the sockets. Connections
 * whose handshake has begun can still be accepted; closing a socket would reset them.
 */
void listen_reject_new(const struct listen_set *s);
/* Skips files that are −1. */
void listen_close(struct listen_set *s);
