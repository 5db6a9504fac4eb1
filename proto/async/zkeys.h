/*
 * Cluster keys for ZeroMQ connections (CURVE): this process's identity and the authentication
 * of its clients.
 *
 * Each process has its own key pair, which never leaves its machine. CURVE authenticates both
 * sides of a connection and encrypts all traffic. Loop thread only.
 */
#pragma once

#include "proto/async/loop.h"
#include "proto/base/peer_key.h"

struct zkey_pair {
	struct peer_key public;
	unsigned char secret[PEER_KEY_BYTES];
};

/*
 * Loads the key pair from a file, creating it with mode 0600 if necessary. Processes that
 * create it concurrently all get the same pair. Returns -errno, or ERR_SYNTAX if the file is
 * invalid. This and the next two functions may run on any thread.
 */
int zkeys_load(const char *path, struct zkey_pair *out) MUST_CHECK;

/*
 * Loads or creates the pair's successor in PATH.next, so that its public key can be distributed
 * before it is used.
 */
int zkeys_next(const char *path, struct zkey_pair *out) MUST_CHECK;
/*
 * Durably replaces the pair with its successor. Returns -ENOENT if there is none, or if another
 * process has already done so.
 */
int zkeys_advance(const char *path) MUST_CHECK;

/* Makes the pair whose secret key is these PEER_KEY_BYTES bytes. */
void zkeys_from_secret(const unsigned char *bytes, struct zkey_pair *out);

/* Sets this process's key pair for all connections opened from now on. */
void zkeys_use(const struct zkey_pair *own);
/* The same for a key with which storage daemons permit only reads. */
void zkeys_use_read_only(const struct zkey_pair *own);
bool zkeys_own_is_read_only(void);
/* Loads or creates the pair in a file, and calls zkeys_use(). Logs errors. */
int zkeys_open(const char *path) MUST_CHECK;
/* Returns NULL if no pair has been set. */
const struct zkey_pair *zkeys_own(void);

/*
 * Sets the callback that authorizes clients of sockets that require keys. A rejected client
 * keeps retrying, because its key may be admitted later. Call this after zsock_setup() and
 * before creating the first such socket.
 */
void zkeys_admit(struct loop *l, bool (*known)(void *arg, const struct peer_key *key),
		 void *arg);
/* Tells a rejected client that its key is revoked (zsock_revoked()) if the callback says so. It
 * receives the `arg` of zkeys_admit(). */
void zkeys_report_revoked(bool (*revoked)(void *arg, const struct peer_key *key));
/*
 * Sets the callback that authorizes clients of sockets that require a token. It returns the key
 * to which the token was issued, and the client's messages are attributed to that key. Call
 * this after zkeys_admit(). With NULL, every token is rejected.
 */
void zkeys_admit_tokens(bool (*redeem)(void *arg, const unsigned char *token,
				       struct peer_key *owner),
			void *arg);
/* After the last of these sockets is closed, and before zsock_teardown(). */
void zkeys_close(void);
