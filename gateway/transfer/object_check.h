/*
 * Asks the bucket for the objects of existing blobs before a response relies on them.
 *
 * In the mode primary, a push checks every blob, and writes the object of a hot one again if
 * necessary. In other modes it checks only cold blobs, and ignores a failure of the bucket.
 * A cold blob whose object is missing or changed counts as absent, so that the client uploads
 * it, and its object is passed to the keeper.
 */
#pragma once

#include "gateway/request/worker.h"
#include "metadb/registry/lookups.h"
#include "metadb/registry/manifests.h"

/*
 * Checks the blobs of a manifest that its package has, including those of an index's images.
 * Returns 0, an error of the database, or:
 *
 *   ERR_NOT_FOUND   out->missing_blobs lists the blobs that must be uploaded again.
 *   -EAGAIN         The object of a cold blob has changed, and a keeper must verify it first.
 *   -EREMOTEIO      The bucket cannot be read or written. The reason is logged.
 */
int await_manifest_objects_check(struct worker *w, struct arena *a,
				 const struct manifest_new *m,
				 struct manifest_put *out) MUST_CHECK;
/* The same for one blob that the caller may read. -EAGAIN becomes ERR_NOT_FOUND. */
int await_object_check(struct worker *w, const struct digest *d) MUST_CHECK;
/* For a HEAD that may precede a push. It checks only a cold blob, in every mode. */
int await_cold_object_check(struct worker *w, const struct digest *d) MUST_CHECK;
/* Whether one request finds the blob's object unchanged. It never writes the object. */
bool await_object_confirmed(struct worker *w, const struct blob_info *blob, const char *key);
