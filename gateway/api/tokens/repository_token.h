/*
 * Tokens that act for a repository, whether an admin creates them or an issuer's token is
 * exchanged.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/accounts/repositories.h"
#include "metadb/credentials/tokens.h"

#define REPOSITORY_TOKEN_LIFE_S	    3600 /* by default */
#define REPOSITORY_TOKEN_LIFE_MIN_S 60
#define REPOSITORY_TOKEN_LIFE_MAX_S 86400

/*
 * The scopes for `packages: read` and `write`. write includes pushing, deleting and restoring,
 * as far as the repository's role on a package allows it.
 */
unsigned repository_token_scopes(bool write);

/* Finds the repository of the path, if the caller may create tokens for it. Returns 0, or the
 * status of an error response. */
int await_own_repository(struct request *rq, struct repository *out) MUST_CHECK;
