/* Validates the login of a new or renamed account. */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/accounts/accounts.h"

/*
 * The `login` of a body: folded, and valid for an account of this kind. Otherwise *status is
 * that of a refusal.
 */
const char *api_account_login(struct request *rq, const json_t *body, const char *resource,
			      enum account_kind kind, int *status);
/* Responds that an account cannot have the `login` of the body, which is in use or retired. */
int await_api_login_taken(struct request *rq, const char *resource, const char *login);
