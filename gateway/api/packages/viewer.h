/*
 * The `viewer` object of packages and versions: the caller's role and currently allowed
 * actions.
 */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"

/*
 * For routes with NEED_PACKAGE. Returns 0 and a new object, or the status of an error response.
 */
int await_api_package_viewer(struct request *rq, json_t **out) MUST_CHECK;
int await_api_version_viewer(struct request *rq, int64_t version, json_t **out) MUST_CHECK;
/* Lists are JSON arrays, so they report the caller's role in the X-Package-Role header. */
void api_viewer_role_header(struct request *rq);
