/*
 * Every handler that saves patterns of packages or tags calls these two functions. Both return
 * 0, or the status of an error response.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/retention/patterns.h"

/*
 * Refuses a new pattern that begins with the name of the owner or of a registry, unless ./ in
 * front confirms it. Call it before validating the document, from which it removes those marks.
 */
int await_api_patterns_check(struct request *rq, const char *resource,
			     struct pattern_setting *s, json_t *document) MUST_CHECK;
/* Stores the confirmations, and warns of the first patterns that match nothing. */
int await_api_patterns_saved(struct request *rq, const struct pattern_setting *s) MUST_CHECK;
