/*
 * The Curve25519 public keys that identify the processes of a cluster. Their text form is 64
 * hexadecimal digits. Pure functions; any thread.
 */
#pragma once

#include <stdint.h>

#include "proto/base/err.h"

#define PEER_KEY_BYTES 32
#define PEER_KEY_TEXT  (2 * PEER_KEY_BYTES + 1) /* with its NUL */
/* A single-use token, which identifies a peer on a connection without CURVE. */
#define PEER_TOKEN_BYTES 16

struct peer_key {
	unsigned char bytes[PEER_KEY_BYTES];
	bool set; /* false: no key, so no encryption or authentication */
};

/* Parses 64 digits followed by a comma or the end of the string. Returns 0 or ERR_SYNTAX. */
int peer_key_parse(const char *text, struct peer_key *out) MUST_CHECK;
/* Writes "" if the key is not set. */
void peer_key_print(const struct peer_key *key, char text[PEER_KEY_TEXT]);
bool peer_key_same(const struct peer_key *a, const struct peer_key *b);

/* Determines which storage operations a peer may request (storage/daemon/server.c). */
enum peer_kind { PEER_UNKNOWN, PEER_GATEWAY, PEER_DAEMON, PEER_KEEPER };

/*
 * The keys of gateways and storage daemons, which keepers distribute to daemons. A newer list
 * has a higher number. Each entry is a key and its kind (PEER_ENTRY_BYTES), in ascending order.
 */
#define PEER_ENTRY_BYTES (PEER_KEY_BYTES + 1)
#define PEER_LIST_MAX	 4096
struct peer_list {
	int64_t number; /* 0: there is no list */
	const unsigned char *packed;
	unsigned count;
};

/* Validates a received list and references it without copying. Returns 0 or ERR_PROTOCOL. */
int peer_list_read(int64_t number, const void *packed, size_t len,
		   struct peer_list *out) MUST_CHECK;
/* Returns PEER_UNKNOWN if the key is absent or revoked. */
enum peer_kind peer_list_kind(const struct peer_list *list, const struct peer_key *key);
bool peer_list_revoked(const struct peer_list *list, const struct peer_key *key);
