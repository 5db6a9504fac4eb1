/* Socket state that libpq does not expose. */
#pragma once

#include <libpq-fe.h>

/*
 * True if OpenSSL holds decrypted data that libpq has not read. Such data does not make the
 * socket readable.
 */
bool pg_socket_holds_data(PGconn *pg);
/*
 * True if retransmitted packets remain unacknowledged, even by the peer's kernel. Either a
 * firewall or load balancer has dropped the connection, or the machine is down.
 */
bool pg_socket_is_cut_off(PGconn *pg);
