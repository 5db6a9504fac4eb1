/*
 * The port on which gateways and keepers send chunks that they have already encrypted. It is a
 * ZeroMQ socket without CURVE, and carries only payloads; requests and responses use the
 * control socket. proto/wire/README.md describes the protocol.
 *
 * All functions except write_port_await() do nothing if `p` is NULL.
 */
#pragma once

#include "storage/daemon/server.h"

/*
 * Returns NULL if cluster keys or storage.encrypt_once are off, or if it cannot listen. Clients
 * then use the bulk socket.
 */
struct write_port *write_port_open(struct server *s);
/* Call after write_port_drain(), once no job is left. */
void write_port_close(struct write_port *p);

/* Issues a token for one connection, if `key` belongs to a gateway or a keeper. */
void write_port_offer(struct write_port *p, const struct peer_key *key,
		      struct wire_write_offer *out);

/*
 * Holds a PUT until the payload for its ticket arrives, and then passes it to job_resume(). The
 * job is dropped at its deadline.
 */
void write_port_await(struct write_port *p, struct job *j);
/* Drops the PUT with this ticket, if it is still waiting. */
void write_port_cancel(struct write_port *p, uint64_t ticket);
/* Rejects all waiting PUTs, because the daemon is stopping. */
void write_port_drain(struct write_port *p);
/* Stops and resumes reading (back-pressure). */
void write_port_pause(struct write_port *p, bool paused);
