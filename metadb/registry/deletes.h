/*
 * Deletions by users. They take effect at once for everybody. The rows stay until the keeper
 * collects them, those of a manifest with all that it refers to, so that it can be restored
 * until then.
 *
 * Each call is one transaction with its audit row. ERR_NOT_FOUND: it does not
 * exist (any more). ERR_CONFLICT: a live object of the same package needs it, *needed_by, and
 * must be deleted first. ERR_UNAVAILABLE also from a server that was not adopted after a
 * restore. ERR_FIXED_TAG: see metadb/retention/protections.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "metadb/registry/manifests.h"
#include "proto/model/digest.h"

enum delete_flags {
	DELETE_FORCE = 1, /* overrides holds and protected tags */
	DELETE_REVOKE =
		2, /* VERSION_REVOKE: defers nothing, and deletes a protected referrer */
};
#define MANIFEST_DEFERRED 1

/* Deletes a manifest and all its tags. The children of an index stay, and a manifest that a
 * live index needs is not deleted. Returns MANIFEST_DEFERRED if it waits for its subject or a
 * hold. */
int await_manifest_delete(struct metadb *db, const struct actor *who, int64_t package_id,
			  const struct digest *d, unsigned flags,
			  struct digest *needed_by) MUST_CHECK;

/* The tag alone. ERR_PRECONDITION: the precondition (or NULL) does not hold for the manifest
 * that the tag points to. */
int await_tag_delete(struct metadb *db, const struct actor *who, int64_t package_id,
		     const char *tag, const struct manifest_precondition *precondition,
		     bool force) MUST_CHECK;

/*
 * Deletes a blob's link to the package; other packages keep theirs. This ends the retention
 * guarantee (metadb/registry/blobs.h): a push that has uploaded the blob and not yet its
 * manifest fails with MANIFEST_BLOB_UNKNOWN.
 */
int await_link_delete(struct metadb *db, const struct actor *who, int64_t package_id,
		      const struct digest *d, struct digest *needed_by) MUST_CHECK;
