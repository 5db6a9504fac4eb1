/*
 * Converts between syft's documents and records. A record holds what grype needs to match one
 * installed package, and nothing about the image, so equal packages have equal records. Pure
 * functions; results belong to the arena.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

/*
 * Reads syft's JSON output. *components is an array of {"record", "path"} without duplicate
 * records, and *distro is an object. Returns NULL or an error message.
 */
const char *records_from_syft(struct arena *a, struct slice output, json_t **distro,
			      json_t **components);

/*
 * A syft document for grype. The artifact of each component has its index in `components` as
 * its ID. The components may come from different images, and do not affect each other's
 * matches.
 */
json_t *records_to_syft(struct arena *a, const json_t *distro, const json_t *components);
