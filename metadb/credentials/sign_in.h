/*
 * Passwords and sessions as rows. A session is a token of kind TOKEN_SESSION:
 * metadb/credentials/tokens.h lists and revokes them. Codes common to all functions:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/credentials/tokens.h"

#define SESSION_AGENT_MAX 255

struct password_row {
	int64_t account_id;
	const char *secret; /* NULL: no password is set, or the sign-in policy forbids it */
	bool suspended;
};
/* Of a user; ERR_NOT_FOUND. login is folded. */
int await_password_find(struct metadb *db, struct arena *a, const char *login,
			struct password_row *out) MUST_CHECK;
/* The account whose password may be set with this one-time code. ERR_NOT_FOUND: unknown, used
 * or expired. */
int await_password_setup_find(struct metadb *db, const unsigned char hash[TOKEN_HASH_BYTES],
			      int64_t *account_id) MUST_CHECK;
#define PASSWORD_SETUP_LIFE_MS (3 * 24 * 3600 * 1000LL)
/* Makes a one-time code for setting the password, valid for `life_ms`. ERR_NOT_FOUND: no such
 * user. */
int await_password_setup_make(struct metadb *db, const struct actor *who, int64_t account_id,
			      const unsigned char hash[TOKEN_HASH_BYTES],
			      int64_t life_ms) MUST_CHECK;

struct password_change {
	int64_t account_id;
	const char *secret;
	const char *before;	    /* what it must be now, or NULL with setup */
	const unsigned char *setup; /* a hash, or NULL with before */
};
/* All sessions but the actor's end. ERR_CONFLICT: it is another one meanwhile. */
int await_password_store(struct metadb *db, const struct actor *who,
			 const struct password_change *change) MUST_CHECK;

/*
 * Counts an attempt to sign in. 0, or the seconds to wait before the next one. Attempts count
 * for fifteen minutes: by login and address, and by login alone (sign_in_sources()).
 * `address` may list several, separated by spaces, and the attempt then counts for each.
 */
int await_sign_in_try(struct metadb *db, const char *login, const char *address) MUST_CHECK;
/* Uncounts an attempt whose password could not be checked. */
int await_sign_in_try_cancel(struct metadb *db, const char *login, const char *address);
/* Uncounts an attempt whose password was correct. await_session_open() includes this. */
int await_sign_in_try_refund(struct metadb *db, const char *login,
			     const char *address) MUST_CHECK;

/* Returns 1 if the site's maximum sign-in age blocks the account, and otherwise 0. */
int await_sign_in_expired(struct metadb *db, int64_t account_id) MUST_CHECK;

struct session_new {
	int64_t account_id;
	const char *login;   /* its failed attempts are forgotten */
	const char *address; /* as for await_sign_in_try(); the session records the first */
	const char *agent;   /* at most SESSION_AGENT_MAX bytes, valid UTF-8 */
	unsigned scopes;
	int64_t idle_ms;
	int64_t life_ms;
	const json_t *proof; /* of a second factor, or NULL. If one is missing: ERR_DENIED */
};
/* `secret` is the password hash that was verified. ERR_NOT_FOUND: no such active user, or the
 * password has changed since. */
int await_session_open(struct metadb *db, const struct actor *who,
		       const struct session_new *wanted, const char *secret,
		       const unsigned char hash[TOKEN_HASH_BYTES]) MUST_CHECK;

/* Ends all sessions of the account. */
int await_sessions_revoke(struct metadb *db, const struct actor *who,
			  int64_t account_id) MUST_CHECK;

/* A site admin's session, which has the scope site_admin for a while after they have confirmed
 * who they are. */
struct session_elevation {
	int64_t until; /* 0: it has not */
	bool lately;   /* authenticated within `lately_ms`, so that no password is needed */
	bool auth_time_missing; /* opened through a provider that did not report auth_time */
};
int await_session_elevation(struct metadb *db, struct arena *a, int64_t token_id,
			    int64_t lately_ms, struct session_elevation *out) MUST_CHECK;
/* Elevates the actor's session for `life_ms`; lately_ms: only if authenticated so lately, 0:
 * whenever. ERR_DENIED: it is no site admin's, is too old, or lacks a second factor. */
int await_session_elevate(struct metadb *db, const struct actor *who, int64_t life_ms,
			  int64_t lately_ms, const json_t *proof, int64_t *until) MUST_CHECK;
