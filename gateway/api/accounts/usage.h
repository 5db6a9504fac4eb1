/*
 * Formats storage usage as JSON.
 */
#pragma once

#include <jansson.h>

#include "metadb/packages/usage.h"

/*
 * `others` adds how much is shared with other packages or accounts. Set it only for a caller
 * who can see all of them, because those figures reveal which layers private packages contain.
 */
json_t *api_usage_json(const struct usage *u, bool others);
