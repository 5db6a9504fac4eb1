/*
 * Delegations: the tokens, webhooks, aliases, holds and password links that act on behalf of
 * their creators. See identity/delegations.sql. `owner` is the id of an organization or
 * user, or 0 for the registry. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"

struct delegation_query {
	int64_t owner;
	const char *kind, *state; /* comma-separated; NULL matches everything */
	const char *creator;	  /* a login, or NULL */
	int64_t offset, limit;
};

struct delegation_page {
	const char *json; /* an array, as the REST API returns it */
	int64_t total;
};

/* ERR_NOT_FOUND: no account, even a deleted one, has the login `creator`. */
int await_delegation_list(struct metadb *db, struct arena *a, const struct delegation_query *q,
			  struct delegation_page *out) MUST_CHECK;

/*
 * Revokes all of them, or makes the actor their creator. Returns 0; or, without changing
 * anything, the position of an id that does not exist, from 1.
 */
int await_delegations_change(struct metadb *db, const struct actor *who, int64_t owner,
			     const char *const *ids, size_t count, bool revoke) MUST_CHECK;
