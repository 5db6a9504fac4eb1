/*
 * The Ed25519 keys that sign bearer tokens, kept up to date. The keeper makes and rotates them.
 *
 * Two generations are valid at a time: the newest one signs, the one before still verifies. A
 * new key is published some minutes before it signs, so that every gateway knows it by then. A
 * gateway that meets an unknown key id polls at once. Loop thread only.
 *
 * A worker that cannot decrypt the seed generates a temporary key and publishes only its public
 * half, so a missing encryption key does not stop pulls. It does the same if a step of the
 * clock or a long shutdown has left no valid key.
 */
#pragma once

#include "metadb/credentials/signing_keys.h"

struct key_watch;

/* Polls every thirty seconds, and every second until there is a first key. */
struct key_watch *key_watch_new(struct metadb *db);
void key_watch_free(struct key_watch *w); /* before metadb_close() */

/* The key to sign with at `now`; NULL: there is none yet (answer 503). Not valid after a
 * wait. */
const struct signing_key *key_watch_signer(const struct key_watch *w, int64_t now);
/* The same, but polls if there is none. 0 or a code of metadb.h. */
int await_key_watch_signer(struct key_watch *w, int64_t now,
			   const struct signing_key **out) MUST_CHECK;
/* The key with that id; NULL: unknown or expired. Not valid after a wait. */
const struct signing_key *key_watch_find(const struct key_watch *w, int64_t id, int64_t now);
/* Polls now, at most ten times a second: for an id that key_watch_find() does not know. 0 or a
 * code of metadb.h. */
int await_key_watch_refresh(struct key_watch *w) MUST_CHECK;
