/*
 * The IDs that CI issuers have for a repository and its owner
 * (identity/ci_identities.sql). Common result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"

#define CI_IDENTITY_TEXT_MAX 255 /* bytes of a name or an ID */

/* The first row of ci_identity_conflicts(), with the members kind, name ("" if it is the same
 * as here), id, and unknown (no other ID is known). ERR_NOT_FOUND: there is none. */
int await_ci_identity_conflict(struct metadb *db, struct arena *a, int64_t repository,
			       const char *issuer, const json_t *names,
			       json_t **out) MUST_CHECK;
int await_ci_identity_list(struct metadb *db, struct arena *a, int64_t repository, int64_t skip,
			   int64_t max, struct db_page *out) MUST_CHECK;
/* Returns the columns of ci_identity_accept(), with `name` for outside_name. */
int await_ci_identity_accept(struct metadb *db, struct arena *a, const struct actor *who,
			     int64_t repository, const json_t *fields, json_t **out) MUST_CHECK;
/* *refusal is the result of ci_repository_register(), or "" after success. ERR_CONFLICT: the
 * owner is known with another ID. */
int await_ci_repository_register(struct metadb *db, struct arena *a, const struct actor *who,
				 const char *owner, const char *name, int64_t issuer,
				 const json_t *names, const char **refusal) MUST_CHECK;
