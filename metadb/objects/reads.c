/* Calls the functions of storage/object_reads.sql. */
#include "metadb/objects/reads.h"

#include "metadb/core/query.h"

static void read_object(void *arg, struct pg_rows *r, int row)
{
	struct blob_object *out = arg;

	out->key = pg_text(r, row, 0);
	out->stored = pg_bool(r, row, 1);
	out->reachable = pg_bool(r, row, 2);
	out->etag = pg_text(r, row, 3);
	out->crc = pg_int(r, row, 4);
}

int await_blob_object(struct metadb *db, struct arena *a, const struct digest *d,
		      struct blob_object *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT f.key, f.stored, f.reachable, o.etag, coalesce(o.crc32c, -1) "
			"FROM find_object($1, $2) f LEFT JOIN LATERAL ("
			"SELECT * FROM object WHERE key = f.key LIMIT 1) o ON true",
			d),
		read_object, out);
}

int await_objects_report(struct metadb *db, const struct object_report *reports, size_t count,
			 int64_t precision_ms, int64_t warm_max)
{
	struct pg_array algorithms, digests, events;
	struct arena *a = arena_new();
	int rc;

	pg_array_init(&algorithms, a, PG_INT2, count);
	pg_array_init(&digests, a, PG_BYTEA, count);
	pg_array_init(&events, a, PG_INT2, count);
	for (size_t i = 0; i < count; i++) {
		const struct digest *d = &reports[i].digest;

		pg_array_int2(&algorithms, d->algorithm);
		pg_array_bytes(&digests, d->bytes, digest_size(d->algorithm));
		pg_array_int2(&events, reports[i].event);
	}
	rc = await_db_exec(db,
			   DB_WRITE("SELECT objects_report($1, $2, $3, "
				    "$4 * interval '1 millisecond', $5)",
				    &algorithms, &digests, &events, precision_ms, warm_max));
	arena_free(a);
	return rc;
}
