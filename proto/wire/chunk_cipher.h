/*
 * Encrypts a chunk with AES-128-GCM, so that a gateway can send the same bytes to every
 * replica. README.md describes the protocol. Any thread.
 */
#pragma once

#include "proto/wire/pair.h"

struct buf;

/* Everything that is needed to decrypt one chunk. Send it only over CURVE. */
struct chunk_cipher {
	unsigned char key[16];
	unsigned char nonce[12];
	unsigned char tag[16];
};

/*
 * Encrypts the `count` buffers of `from` under a new random key. Each buffer of `to` must be as
 * long as its counterpart, and may be the same buffer. The tag also covers `pair`.
 */
void chunk_encrypt(const struct wire_pair *pair, struct buf *const *from, struct buf *const *to,
		   unsigned count, struct chunk_cipher *out);
/* Reverses chunk_encrypt(). Returns false if the data or `pair` does not match the tag. */
bool chunk_decrypt(const struct wire_pair *pair, struct buf *const *from, struct buf *const *to,
		   unsigned count, const struct chunk_cipher *cipher);
