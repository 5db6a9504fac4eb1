/* Calls the functions of storage/object_adoption.sql. */
#include "metadb/objects/adoption.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

constexpr int OWN_BATCH = 5000;

int await_object_adopt(struct metadb *db, const struct adopted_blob *blob, const char *key,
		       bool needs_object)
{
	return await_db_count(db,
			      DB_WRITE("SELECT object_adopt(" ACTOR_SQL
				       ", $5, $6, $7, $8, $9, $10, $11, $12, "
				       "$13 * interval '1 millisecond')",
				       &blob->who, blob->package_id, blob->package.namespace,
				       blob->package.name, &blob->digest, blob->size, key,
				       needs_object, db->protection_ms));
}

struct own_batch {
	int64_t owned, last_id;
};

static void read_own_batch(void *out, struct pg_rows *r, int row)
{
	*(struct own_batch *)out = (struct own_batch){pg_int(r, row, 0), pg_int(r, row, 1)};
}

int await_objects_own(struct metadb *db, int64_t *count)
{
	struct own_batch batch = {.owned = 1};
	int rc = 0;

	for (*count = 0; rc == 0 && batch.owned > 0;) {
		struct arena *a = arena_new();

		rc = await_db_row(
			db, a,
			DB_WRITE("SELECT * FROM objects_own($1, $2)", batch.last_id, OWN_BATCH),
			read_own_batch, &batch);
		*count += rc == 0 ? batch.owned : 0;
		arena_free(a);
	}
	return rc;
}
