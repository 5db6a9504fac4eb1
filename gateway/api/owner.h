/* Resolves the account or package that a request refers to. */
#pragma once

#include "gateway/request/request.h"
#include "metadb/accounts/accounts.h"
#include "metadb/retention/stored.h"

/* The caller's account: 0, or the status of an error answer. */
int await_api_self(struct request *rq, struct account *out) MUST_CHECK;
/*
 * The account that a path parameter names; kind 0: any kind. 0, or the status of an error
 * answer (404).
 */
int await_api_account(struct request *rq, const char *param, enum account_kind kind,
		      struct account *out) MUST_CHECK;

/*
 * The owner is the package, if the route has one. Otherwise it is the organization in {org},
 * the user in {username}, or the caller. Below /admin it is (0, 0). Returns 0, or the status of
 * an error response.
 */
int await_api_owner(struct request *rq, struct retention_owner *out) MUST_CHECK;
/* Whether the request's route is below /admin. */
bool api_is_admin_route(const struct request *rq);
