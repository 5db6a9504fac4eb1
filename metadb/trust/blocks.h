/* Blocks by digest: trust/blocks.sql. Result codes: metadb/core/metadb.h. */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"

struct db_page;
struct digest;

/* Returns 0 with the message for the client, or ERR_NOT_FOUND if none of them is blocked. */
int await_digests_block(struct metadb *db, struct arena *a, int64_t owner_id,
			const struct digest *const *digests, size_t count,
			const char **message) MUST_CHECK;

/* In the following, the owner 0 is the site. */
int await_block_list(struct metadb *db, struct arena *a, int64_t owner_id, int64_t skip,
		     int64_t max, struct db_page *out) MUST_CHECK;

/*
 * These read `images` and `hosts` from the REST request. *out is the REST response, for an
 * addition without `reverted`, or has a `fault` and possibly a `text` and `candidates`. A
 * `viewer_id` of 0 sees all details of pull records.
 */
int await_block_list_resolve(struct metadb *db, struct arena *a, int64_t owner_id,
			     const json_t *request, int64_t viewer_id, json_t **out) MUST_CHECK;
int await_block_preview(struct metadb *db, struct arena *a, int64_t owner_id,
			const json_t *request, int64_t after, int64_t viewer_id,
			json_t **out) MUST_CHECK;

/* Blocks the `digests` of a resolved list. ERR_FULL: the owner would have too many blocks. */
int await_blocks_store(struct metadb *db, const struct actor *who, int64_t owner_id,
		       const json_t *digests, const char *reason) MUST_CHECK;

/* For each `tag` in the request's `revert`, its `package_id` and `name`, which may be null. */
int await_block_revert_tags(struct metadb *db, struct arena *a, int64_t owner_id,
			    const json_t *request, json_t **out) MUST_CHECK;

/* ERR_NOT_FOUND: the owner has no such block. */
int await_block_lift(struct metadb *db, const struct actor *who, int64_t owner_id,
		     const struct digest *d) MUST_CHECK;
