/*
 * Every handler that saves patterns of packages or tags calls these three functions. The last
 * two return 0, or the status of an error response.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/retention/patterns.h"

/* Removes the ./ marks from the document, which can then be validated. Sets `draft` and
 * `literal`. */
void api_patterns_read(struct request *rq, struct pattern_setting *s, json_t *document);
/*
 * Refuses a new pattern that begins with the name of the owner or of a registry, unless it had
 * a mark. Call it after the validation, so that what it suggests is valid too.
 */
int await_api_patterns_check(struct request *rq, const char *resource,
			     const struct pattern_setting *s) MUST_CHECK;
/* Stores the confirmations, and warns of the first patterns that match nothing. */
int await_api_patterns_saved(struct request *rq, struct pattern_setting *s) MUST_CHECK;
