/* The protection of popular packages against deletion. */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/packages/downloads.h"

/* What GET …/downloads of a version answers, or (0) of the package. 0, or the status of an
 * error answer. */
int await_api_downloads(struct request *rq, int64_t version, json_t **out) MUST_CHECK;

/*
 * GitHub does not delete what is public and was pulled more than 5,000 times. Here an owner of
 * the namespace may, with popular=true. Checks some versions or, without any, the whole
 * package, and sets `stays` if the rule forbids the deletion. Returns 0, or the status of an
 * error response.
 */
int await_api_popular(struct request *rq, const int64_t *version, size_t versions,
		      bool *stays) MUST_CHECK;
/* The message of that refusal. */
const char *api_popular_words(struct request *rq, bool versions);
/*
 * The rule alone. 1: they are protected; 0: they are not; or a code of metadb/core/metadb.h.
 */
int await_api_popular_stays(struct request *rq, const int64_t *version, size_t versions,
			    bool insists) MUST_CHECK;
