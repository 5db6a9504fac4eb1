/* Finds what a copy of a version to another package must store. */
#pragma once

#include "metadb/core/query.h"

#define COPY_MANIFESTS_MAX    1000
#define COPY_MANIFEST_MIB_MAX 16 /* of all manifests together */
#define COPY_BLOBS_MAX	      10000

/*
 * target_id is 0 for a new package. ERR_NOT_FOUND: the source has no such version. The row has:
 *
 *   too_large   The version exceeds a limit above, and the other columns are invalid.
 *   missing     The digest of a child or blob that the source has not stored, or null.
 *   manifests   Digests, in the order in which to store them. The version itself is the last.
 *   blobs       Digests.
 *   tags        cosign's tags, for struct manifest_new.
 *   kept_tags   The names of cosign's tags that must keep their version in the target.
 *   revoked     Digests of the attachments that are left out, because the target revoked them.
 *   new_versions, new_bytes
 *               What the manifests add to the target's quotas.
 */
int await_copy_plan(struct metadb *db, struct arena *a, int64_t source_id, int64_t version_id,
		    int64_t target_id, json_t **row) MUST_CHECK;
