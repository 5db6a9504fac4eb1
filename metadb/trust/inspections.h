/*
 * Inspections: for some manifests, the content of blobs decides whether clients unpack them.
 * trust/manifest_classes.sql selects the blobs, and a gateway reads them.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/digest.h"

struct inspection {
	int64_t manifest_id, package_id;
	bool has_config, has_layer;
	struct digest config, layer; /* see manifest_unpacking() */
};

/* Returns ERR_NOT_FOUND unless an enforced policy depends on an inspection of this manifest. */
int await_inspection_for_pull(struct metadb *db, struct arena *a, int64_t manifest_id,
			      struct inspection *out) MUST_CHECK;
/* Takes the next queued inspection for one minute. Returns ERR_NOT_FOUND if none is due. */
int await_inspection_claim(struct metadb *db, struct arena *a,
			   struct inspection *out) MUST_CHECK;
int await_inspection_finish(struct metadb *db, int64_t manifest_id, bool unpackable) MUST_CHECK;
