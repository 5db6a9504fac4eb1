/*
 * A worker process of the gateway. Made by the parent with fork(); accepts from the parent's
 * listening sockets; tells the parent over its channel whether it is ready.
 */
#pragma once

#include "storage/client/cache/cache_dir.h"

struct tls;
struct conn_counts;
struct rate_table;

/* Made by the parent before it forks, and shared by all workers. */
struct worker_shared {
	bool wait;	 /* accept nothing before CHANNEL_SERVE: another gateway still serves */
	struct tls *tls; /* the certificate; NULL: users speak plain HTTP */
	struct conn_counts *counts; /* NULL: addresses have any number of connections */
	_Atomic int64_t *alive_ms;  /* by index: when each worker's event loop last ran */
	struct rate_table *rates;   /* NULL: there are no rate limits */
	struct cache_dir cache;
};

/* Run a worker in the child that the parent has forked: serves until SIGTERM and the drain
 * after it, or until the parent is gone. `listeners` are shared, non-blocking sockets;
 * `channel` is this worker's end of the socket pair; the certificate is read again at SIGHUP.
 * The caller has blocked SIGHUP and SIGTERM. Returns the exit code.
 */
int worker_run(int index, const int *listeners, unsigned count, int channel,
	       const struct worker_shared *shared);
