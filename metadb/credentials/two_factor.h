/*
 * Wrappers of identity/two_factor.sql, which also describes proofs. Codes common to all
 * functions: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"

/* A row for api_object() with the members of `TwoFactor`, the stored `_secret`, and the
 * database's time in seconds as `_now`. An unknown account is not enrolled. */
int await_two_factor_get(struct metadb *db, struct arena *a, int64_t account_id,
			 json_t **out) MUST_CHECK;
/* Returns 1 if this session may replace the authenticator without a code, and otherwise 0. */
int await_two_factor_replaceable(struct metadb *db, int64_t token_id) MUST_CHECK;
/* The existing account to which a directory's user would be signed in, or 0. */
int await_two_factor_account(struct metadb *db, int64_t issuer_id, const char *subject,
			     const char *login, const char *outside,
			     int64_t *account_id) MUST_CHECK;

/* Uses up a time step (0: the code matched none), or a recovery code unless `hash` is NULL.
 * Returns 0, ERR_DENIED, or the seconds to wait after too many failures. */
int await_two_factor_use(struct metadb *db, struct arena *a, const struct actor *who,
			 int64_t account_id, int64_t step, const char *hash) MUST_CHECK;
/* Stores the actor's new authenticator or recovery codes. ERR_DENIED: a code is needed. */
int await_two_factor_store(struct metadb *db, const struct actor *who,
			   const json_t *proof) MUST_CHECK;
/* ERR_NOT_FOUND: the account is not enrolled. */
int await_two_factor_remove(struct metadb *db, const struct actor *who,
			    int64_t account_id) MUST_CHECK;
