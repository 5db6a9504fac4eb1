/* What the security overview and the inventory search have in common. */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/trust/security.h"

/*
 * Selects the packages that the caller can read, or those of the query's `owner`. A site
 * administrator gets all packages of that owner, and below /admin all of the registry. Returns
 * 0, or the status of an error response.
 */
int await_api_security_scope(struct request *rq, struct security_scope *out) MUST_CHECK;

/* Replaces `organization` in each element of a list with `html_url`, the page of its version
 * or, without a `version_id`, of its package. */
void api_matches_add_urls(struct request *rq, json_t *list);
