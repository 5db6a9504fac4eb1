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
/* The same for tokens, which use ZeroMQ's PLAIN mechanism. */
void zkeys_setup_token_server(void *socket);
void zkeys_setup_token_client(void *socket, const unsigned char *token);
