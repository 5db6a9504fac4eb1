/* The public keys of gateways and storage daemons. Result codes: metadb/core/metadb.h. */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/base/peer_key.h"

/* Registers a gateway's key. Returns 1, or 0 if the key was revoked. */
int await_gateway_key(struct metadb *db, const struct peer_key *key,
		      const char *gateway) MUST_CHECK;

/*
 * Loads the key list for storage daemons into the arena. Returns 1, or 0 if its number is still
 * `known`.
 */
int await_key_list(struct metadb *db, struct arena *a, int64_t known,
		   struct peer_list *out) MUST_CHECK;

/*
 * Records that all reachable daemons have list `number`; pass 0 if some lack the newest list.
 * `closed`: daemons without keys are no longer accepted. *old receives the concatenated daemon
 * keys that are due for rotation, in the arena.
 */
int await_keys_distributed(struct metadb *db, struct arena *a, int64_t number, bool closed,
			   struct slice *old) MUST_CHECK;
/* Marks all gateway and daemon keys for rotation. Returns their number. */
int await_keys_rotate(struct metadb *db) MUST_CHECK;

/* Revokes a key. Returns 1, or 0 if the key is not registered. */
int await_key_revoke(struct metadb *db, const struct peer_key *key) MUST_CHECK;
/* Revokes a former keeper key, which has no row yet. Returns 1. */
int await_keeper_key_revoke(struct metadb *db, const struct peer_key *key) MUST_CHECK;

struct key_row {
	const char *key, *kind, *name, *since; /* kind: gateway, storage, revoked */
	const char *note; /* a gateway key's state during a rotation, or empty */
};
/* Loads all registered keys and returns their number. */
int await_key_rows(struct metadb *db, struct arena *a, struct key_row **out) MUST_CHECK;
