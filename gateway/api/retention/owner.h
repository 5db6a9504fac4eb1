/*
 * Resolves the package or account whose rules a request refers to.
 */
#pragma once

#include <stdint.h>

#include "gateway/request/request.h"

struct retention_owner;

/*
 * The owner is the package, if the route has one. Otherwise it is the organization in {org},
 * the user in {username}, or the caller. Below /admin it is (0, 0). Returns 0, or the status of
 * an error response.
 */
int await_api_retention_owner(struct request *rq, struct retention_owner *out) MUST_CHECK;

/*
 * Fills the fields that a submitted document omits with their stored values. Returns 0, or the
 * status of an error response.
 */
int await_api_retention_fill_omitted(struct request *rq, const struct retention_owner *of,
				     struct json_t *document) MUST_CHECK;
