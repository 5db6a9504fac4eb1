/*
 * The retention guarantee for uploaded blobs. Finding blobs for readers:
 * metadb/registry/lookups.h.
 *
 * A client uploads blobs first and the manifest that needs them afterwards. After each 201 or
 * 200 for a blob, the garbage collector spares it for gateway.blob_protection: a manifest that
 * names it within that time is not answered BLOB_UNKNOWN, unless somebody deletes the blob. The
 * guarantee belongs to the link (package, digest), which is also what manifests refer to and
 * what is collected.
 */
#pragma once

#include "metadb/registry/lookups.h"

/*
 * For HEAD by a caller who may push: finds the blob as await_blob_find() does, without its
 * chunks, and renews the guarantee if less than gateway.blob_protection is left of it. It is
 * renewed for twice that time, so most calls write nothing. Lost blobs are ERR_NOT_FOUND, so
 * that the client uploads them again.
 */
int await_blob_protect(struct metadb *db, int64_t package_id, const struct digest *d,
		       struct blob_info *out) MUST_CHECK;
