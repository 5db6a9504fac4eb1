/* Validates the login of a new or renamed account. */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/accounts/accounts.h"

/*
 * The `login` of a body: folded, valid and not reserved. Otherwise *status is that of a
 * refusal.
 */
const char *api_account_login(struct request *rq, const json_t *body, const char *resource,
			      int *status);
