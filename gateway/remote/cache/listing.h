/* Parses the lists of referrers that other registries send. Any thread. */
#pragma once

#include "proto/base/arena.h"
#include "proto/model/digest.h"

/*
 * Builds one image index from the entries of several, optionally only those with this
 * artifactType. Returns the number of entries, or ERR_SYNTAX if a page is not a valid index.
 */
int listing_merge_referrers(struct arena *a, const struct slice *pages, size_t count,
			    const char *artifact_type, struct slice *out) MUST_CHECK;

/*
 * Selects the entries of a list of referrers that may be cosign's signatures or, with `vex`,
 * its OpenVEX attestations. Stores at most `max` digests, the last entry first, and returns
 * their number.
 */
size_t listing_select_cosign(struct slice index, bool vex, struct digest *out, size_t max);
