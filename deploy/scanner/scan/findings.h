/* Converts grype's matches to the findings of the scanner protocol. A pure function. */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

/*
 * Reads grype's JSON output for the document that records_to_syft() made of `components`, and
 * gives each component the member "findings". *distro receives the distribution that grype has
 * used. Returns NULL or an error message.
 */
const char *findings_from_grype(struct arena *a, struct slice output, json_t *components,
				json_t **distro);
