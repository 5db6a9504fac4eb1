/*
 * TLS client over a connected, non-blocking socket, with normal certificate verification. Any
 * thread may use a connection, but only one at a time.
 */
#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "proto/base/err.h"

struct ssl_st;

/* Once, before all else: CAs in a PEM file, or with NULL those of the system. False: it has
 * none. */
bool secure_trust(const char *ca);

/* For a server of that name or address. */
struct ssl_st *secure_new(int fd, const char *host);
void secure_free(struct ssl_st *ssl);

/* As the system calls do it: −1 with errno EAGAIN, and then *events for poll(). A handshake
 * that fails has EPROTO. */
int secure_handshake(struct ssl_st *ssl, short *events);
ssize_t secure_send(struct ssl_st *ssl, const void *data, size_t len, short *events);
ssize_t secure_recv(struct ssl_st *ssl, void *data, size_t size, short *events);
/* Has the server sent bytes, or good-bye? Messages of TLS itself do not count. */
bool secure_said(struct ssl_st *ssl);
