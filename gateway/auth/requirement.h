/* States the access that a route requires, for the OpenAPI description and the manual. */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

/*
 * Returns a phrase such as "a site administrator and the `site_admin` scope". Returns "" if the
 * route is open to everyone, or if the operation's description has its own "Requires" sentence.
 * `method` is in lower case, and `path` is relative to /api/v3.
 */
const char *route_requirement(struct arena *a, const char *method, const char *path,
			      const json_t *operation);

/* Begins the description of each operation of a merged document with its requirement. */
void route_requirements_add(struct arena *a, json_t *document);
