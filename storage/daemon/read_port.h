/*
 * The port on which gateways on other machines read chunks. It serves GETs over
 * proto/wire/stream.h, in addition to the bulk socket.
 *
 * Data is sent from the page cache without copying, or encrypted if cluster keys are enabled.
 * The client verifies it against the checksums in the response. If that fails, the client
 * repeats the read on the bulk socket, where the daemon looks for an intact replica.
 */
#pragma once

#include "proto/wire/stream_tls.h"

struct server;
struct read_port;

/* Logs a warning and returns NULL if it cannot listen. Clients then use the bulk socket. */
struct read_port *read_port_open(struct server *s);
void read_port_close(struct read_port *p);

/* Fills in the connection details for the client with this key. Does nothing if `p` is NULL. */
void read_port_offer(const struct read_port *p, const struct peer_key *key,
		     struct stream_offer *out);
