/*
 * Converts between syft's documents and records. A record holds what grype needs to match one
 * installed package, and nothing about the image, so equal packages have equal records. Pure
 * functions; results belong to the arena.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

struct syft_report {
	json_t *distro;		  /* an object */
	json_t *components;	  /* {"record", "path"}, without duplicate records */
	json_t *diff_ids;	  /* of the layers that syft has read */
	int unreadable_files;	  /* from which it could not read components */
	json_t *unreadable_paths; /* of the first ones */
};

/* Reads syft's JSON output. Returns NULL or an error message. */
const char *records_from_syft(struct arena *a, struct slice output, struct syft_report *out);

/* Whether the record is of a distribution's package manager. */
bool record_is_system_package(const json_t *record);

/*
 * A syft document for grype. The artifact of each component has its index in `components` as
 * its ID. The components may come from different images, and do not affect each other's
 * matches.
 */
json_t *records_to_syft(struct arena *a, const json_t *distro, const json_t *components);
