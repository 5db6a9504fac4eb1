/* Calls the functions of storage/objects.sql. */
#include "metadb/objects/objects.h"

#include "metadb/core/query.h"

int await_object_open(struct metadb *db, struct arena *a, int64_t gen, const char **key)
{
	return await_db_text(
		db, a,
		DB_WRITE_IDEMPOTENT("SELECT k FROM object_open($1) k WHERE k IS NOT NULL", gen),
		key);
}

int await_object_stored(struct metadb *db, int64_t id, const char *key, uint64_t size,
			const char *etag)
{
	return await_db_bool(
		db,
		DB_WRITE_IDEMPOTENT("SELECT object_stored($1, $2, $3), object_written($1, $4)",
				    id, key, (int64_t)size, etag));
}

int await_object_multipart(struct metadb *db, struct arena *a, int64_t id,
			   const char **upload_id)
{
	return await_db_text(
		db, a,
		DB_READ("SELECT multipart FROM object WHERE id = $1 AND dead_at IS NULL", id),
		upload_id);
}

int await_object_multipart_swap(struct metadb *db, struct arena *a, int64_t id, const char *old,
				const char *replacement, const char **current)
{
	return await_db_text(db, a,
			     DB_WRITE_IDEMPOTENT("SELECT object_multipart_swap($1, $2, $3)", id,
						 old, replacement),
			     current);
}

int await_object_part_add(struct metadb *db, int64_t id, const char *upload_id,
			  const struct object_part *part)
{
	int rc = await_db_bool(db, DB_WRITE_IDEMPOTENT("SELECT object_part_add($1, $2, $3, $4)",
						       id, upload_id, (int32_t)part->number,
						       part->etag));

	return rc == 1 ? 0 : rc == 0 ? ERR_CONFLICT : rc;
}

static void read_part(void *out, struct pg_rows *r, int row)
{
	*(struct object_part *)out =
		(struct object_part){(unsigned)pg_int(r, row, 0), pg_text(r, row, 1)};
}

int await_object_parts(struct metadb *db, struct arena *a, int64_t id, const char *upload_id,
		       struct object_part **out)
{
	int rc;

	*out = await_db_rows(db, a,
			     DB_READ("SELECT p.number, p.etag FROM object o "
				     "JOIN object_part p ON p.object = o.id "
				     "WHERE o.id = $1 AND o.multipart = $2 ORDER BY p.number",
				     id, upload_id),
			     read_part, sizeof(**out), &rc);
	return rc;
}
