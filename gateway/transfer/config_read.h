/*
 * Reads an image's config from the blob cache or from storage.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/registry/lookups.h"
#include "proto/model/digest.h"

/* Reads the first `len` bytes of a blob that was looked up with its chunks. */
int await_blob_head(struct worker *w, struct arena *a, const struct blob_info *blob, char *to,
		    size_t len) MUST_CHECK;

/*
 * For a manifest that is in the package or being pushed to it. Whether the package has the blob
 * is checked when the manifest is stored, except for the `sparse` manifests of a cache. *out is
 * empty if the config is missing or larger than `max`, and lives as long as the arena.
 */
int await_config_read(struct worker *w, struct arena *a, int64_t package_id, bool sparse,
		      const struct digest *d, size_t max, struct slice *out) MUST_CHECK;
