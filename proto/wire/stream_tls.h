/*
 * TLS 1.3 between two processes that share a secret (PSK with ephemeral Diffie-Hellman),
 * without certificates. The client identifies itself by its public key, and both sides prove
 * that they know the secret for that key. Any thread.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "proto/base/peer_key.h"

#define STREAM_SECRET 32

struct ssl_st;

/* The server's callback for authenticating clients. */
struct stream_authenticator {
	/* Returns false if the client is unknown. */
	bool (*find_secret)(void *arg, const struct peer_key *key,
			    unsigned char secret[STREAM_SECRET]);
	void *arg;
};

struct stream_side {
	const struct stream_authenticator *authenticator; /* NULL: this is the client */
	struct peer_key key; /* the client's key; a server learns it in the handshake */
	unsigned char secret[STREAM_SECRET]; /* client: belongs to `key` */
};

/* The stream endpoint (stream.h) that a daemon advertises to a client. */
struct stream_offer {
	uint16_t port; /* 0: none */
	bool keyed;    /* TLS is required; the secret belongs to the client's key */
	unsigned char secret[STREAM_SECRET];
};

/* Starts TLS on a connected socket. `side` must outlive the connection. */
struct ssl_st *stream_tls_new(int fd, struct stream_side *side);
void stream_tls_free(struct ssl_st *ssl);

/*
 * Perform the handshake, then read and write. Reads and writes return a byte count. -EAGAIN
 * means that the socket must become readable or, if *blocked is set, writable. Other failures
 * return ERR_PEER_GONE.
 */
int stream_tls_handshake(struct ssl_st *ssl, bool *blocked) MUST_CHECK;
ssize_t stream_tls_read(struct ssl_st *ssl, void *to, size_t len, bool *blocked) MUST_CHECK;
/* After a partial write, retry with at least the bytes that were not sent. */
ssize_t stream_tls_write(struct ssl_st *ssl, const void *from, size_t len,
			 bool *blocked) MUST_CHECK;
/* Updates the encryption key. Returns false if that is not possible now. */
bool stream_tls_update_key(struct ssl_st *ssl);
