/* What the handlers of this directory share. */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/packages/versions.h"

/*
 * Loads a live version of the request's package, and parses its manifest into the arena.
 * Returns 0, or the status of an error response.
 */
int await_contents_manifest(struct request *rq, int64_t id, struct version *v,
			    json_t **manifest) MUST_CHECK;
/* Starts a response of JSON lines, which proxies must pass on as they are sent. */
void contents_start_lines(struct request *rq);
/* Formats a path or NULL as the JSON member KEY. Adds encoded_KEY if the path is not UTF-8. */
const char *contents_path_json(struct arena *a, const char *key, const char *path);
