/* Completes a submitted retention document from the stored one. */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/retention/stored.h"

/*
 * Fills the fields that a submitted document omits with their stored values. Returns 0, or the
 * status of an error response.
 */
int await_api_retention_fill_omitted(struct request *rq, const struct retention_owner *of,
				     json_t *document) MUST_CHECK;

/* Parses a complete document for `of`. Returns 0, or the status of an error response. */
int await_api_retention_read(struct request *rq, const struct retention_owner *of,
			     const json_t *document, struct retention_rules *out) MUST_CHECK;
