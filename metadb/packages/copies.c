/* Calls images/copies.sql. */
#include "metadb/packages/copies.h"

int await_copy_plan(struct metadb *db, struct arena *a, int64_t source_id, int64_t version_id,
		    int64_t target_id, json_t **row)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT too_large, missing, manifests, blobs, tags, kept_tags, "
			"revoked, new_versions, new_bytes "
			"FROM copy_plan($1, $2, $3, $4, $5, $6)",
			source_id, version_id, target_id, COPY_MANIFESTS_MAX,
			COPY_MANIFEST_MIB_MAX << 20, COPY_BLOBS_MAX),
		row);
}
