/* The columns that identify the caller, with which several lookups begin. */
#pragma once

#include "metadb/pg/batch.h"
#include "metadb/registry/lookups.h"

#define CALLER_COLUMNS                                                                    \
	"ord, state, token_id, account_id, login, kind, scopes, site_admin, expires_at, " \
	"unused, account_kind, repository_id, limited"
#define CALLER_COLUMN_COUNT 13

/* The credential's element in the three arrays hash, token_id, account_id. */
void credential_bind(struct pg_array v[3], const struct credential *c);
/* Reads the first columns of a row, for a caller with a credential, and records that the token
 * was used. */
void caller_from_row(struct metadb *db, struct pg_rows *r, int row, struct caller *out);
/* Applies the limits of a standby to the caller, if one has answered the lookup. */
void caller_limit(const struct metadb *db, const struct batch_item *lookup, struct caller *c);
