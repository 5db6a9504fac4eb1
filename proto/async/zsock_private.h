/*
 * Internal interface between the files that call libzmq.
 */
#pragma once

#include "proto/base/peer_key.h"

void *zsock_context(void);
/*
 * Requires client keys on the addresses that this socket binds from now on. Call it after
 * zkeys_admit().
 */
void zkeys_setup_server(void *socket);
/* Makes the socket's next connection expect this server key and present our own. */
void zkeys_setup_client(void *socket, const struct peer_key *server);
