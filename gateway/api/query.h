/*
 * Parameters of a REST query. A missing one leaves *out unchanged; an unreadable one is 422
 * with one error {resource, name, "invalid"}. 0, or the status of the error answer.
 */
#pragma once

#include <stdint.h>

#include "gateway/request/request.h"

/* A decimal number; everything above `max` counts as max. */
int api_query_number(struct request *rq, const char *resource, const char *name, int64_t max,
		     int64_t *out) MUST_CHECK;
/* true or false */
int api_query_flag(struct request *rq, const char *resource, const char *name,
		   bool *out) MUST_CHECK;
/* A list of these words with commas between, as bits by their place in `words`. */
int api_query_words(struct request *rq, const char *resource, const char *name,
		    const char *const *words, unsigned count, unsigned *out) MUST_CHECK;
/* include=viewer, the only word of most routes that have the parameter. */
int api_query_viewer(struct request *rq, const char *resource, bool *out) MUST_CHECK;
/* q: a part of a name; NULL if it was not sent or is empty. */
const char *api_query_part(struct request *rq);
