/*
 * Lets gateways on this machine read replicas directly, by returning their file locations
 * (proto/wire/local.h).
 *
 * GET handles all special cases: a corrupt replica, data that is not in the page cache, and a
 * disk backend without file descriptors. The gateway then repeats the read over the network.
 */
#pragma once

struct local_reads;
struct server;

/* Returns NULL if local reads are disabled, or if listening fails, which is logged. */
struct local_reads *local_reads_open(struct server *s);
/* No lookup may be in progress. */
void local_reads_close(struct local_reads *l);
