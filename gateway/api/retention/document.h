/* Completes a submitted retention document from the stored one. */
#pragma once

#include <jansson.h>

#include "gateway/api/patterns.h"

/*
 * Fills the fields that a submitted document omits with their stored values. Returns 0, or the
 * status of an error response.
 */
int await_api_retention_fill_omitted(struct request *rq, const struct retention_owner *of,
				     json_t *document) MUST_CHECK;

/* Parses a complete document of `setting`. Returns 0, or the status of an error response. */
int await_api_retention_read(struct request *rq, struct pattern_setting *setting,
			     json_t *document, struct retention_rules *out) MUST_CHECK;
