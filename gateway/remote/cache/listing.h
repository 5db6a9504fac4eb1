/* Parses the lists of tags and referrers that other registries send. Any thread. */
#pragma once

#include "metadb/registry/packages.h"
#include "proto/model/digest.h"
#include "proto/model/name.h"

/* Collects one page of tags from any number of upstream pages. Set the first three fields. */
struct tag_listing {
	struct arena *arena;
	const char *last; /* only tags after this one */
	size_t limit;

	struct name_list tags; /* the first `limit` of them so far, in byte order */
	bool unsorted;	       /* a later upstream page may have smaller tags */
	char previous[TAG_MAX + 1];
};

/* Adds a response of tags/list, skipping invalid tags. Returns 0 or ERR_SYNTAX. */
int listing_add_tags(struct tag_listing *listing, struct slice body) MUST_CHECK;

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
