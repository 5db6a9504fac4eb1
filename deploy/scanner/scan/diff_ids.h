/* Reads the diff IDs of an image's config, which is untrusted. A pure function. */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

/*
 * *out is NULL if the config is not a JSON object or lists no diff ID, as in an artifact.
 * Returns NULL, or an error message if a client might find other diff IDs in it.
 */
const char *diff_ids_from_config(struct arena *a, struct slice config, json_t **out);
