/*
 * Encrypts a connection between two processes that share a secret.
 *
 * A TLS 1.3 handshake (PSK with ephemeral Diffie-Hellman, no certificates) authenticates both
 * sides. The client identifies itself by its public key, and both sides prove that they know
 * the secret for that key. Each message is then encrypted in place with AES-128-GCM, under keys
 * exported from the handshake. TLS records are not used, because libssl copies every byte three
 * times and makes a system call for every 16 KiB. Any thread.
 */
#pragma once

#include <stddef.h>

#include "proto/base/peer_key.h"

#define STREAM_SECRET 32
#define STREAM_TAG    16

struct stream_tls;

enum stream_direction { STREAM_SEND, STREAM_RECEIVE };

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
struct stream_tls *stream_tls_new(int fd, struct stream_side *side);
void stream_tls_free(struct stream_tls *t);

/*
 * Returns 0 when the handshake is complete. -EAGAIN means that the socket must become readable
 * or, if *blocked is set, writable. Other failures return ERR_PEER_GONE.
 */
int stream_tls_handshake(struct stream_tls *t, bool *blocked) MUST_CHECK;

/* Starts the next message. Its first `len` bytes are authenticated, but not encrypted. */
void stream_tls_begin(struct stream_tls *t, enum stream_direction d, const void *start,
		      size_t len);
/* Encrypts or decrypts the next bytes of the message. `to` may equal `from`. */
void stream_tls_apply(struct stream_tls *t, enum stream_direction d, void *to, const void *from,
		      size_t len);
/* Ends an outgoing message, and returns the tag that must follow it. */
void stream_tls_tag(struct stream_tls *t, unsigned char tag[STREAM_TAG]);
/* Ends an incoming message. Its decrypted bytes must not be used unless this returns true. */
bool stream_tls_verify(struct stream_tls *t, unsigned char tag[STREAM_TAG]) MUST_CHECK;
