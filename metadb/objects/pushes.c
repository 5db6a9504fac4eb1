/* Calls the functions of storage/upload_objects.sql that concern existing blobs. */
#include "metadb/objects/pushes.h"

#include "metadb/core/query.h"

static void read_object(void *out, struct pg_rows *r, int row)
{
	struct pushed_object *o = out;

	*o = (struct pushed_object){.size = (uint64_t)pg_int(r, row, 2),
				    .cold = pg_bool(r, row, 3),
				    .lost = pg_bool(r, row, 4),
				    .stored = pg_bool(r, row, 5),
				    .suspect = pg_bool(r, row, 6),
				    .key = pg_text(r, row, 7),
				    .etag = pg_text(r, row, 8)};
	pg_digest(r, row, 0, &o->digest);
}

/* out[0] receives the algorithms, and out[1] the bytes. */
static void split_digests(struct arena *a, const struct digest *d, size_t count,
			  struct pg_array out[static 2])
{
	pg_array_init(&out[0], a, PG_INT2, count);
	pg_array_init(&out[1], a, PG_BYTEA, count);
	for (size_t i = 0; i < count; i++) {
		pg_array_int2(&out[0], d[i].algorithm);
		pg_array_bytes(&out[1], d[i].bytes, digest_size(d[i].algorithm));
	}
}

int await_pushed_objects(struct metadb *db, struct arena *a, const struct push_blobs *wanted,
			 struct pushed_object **out)
{
	struct pg_array blobs[2], manifests[2];
	int rc;

	split_digests(a, wanted->blobs, wanted->blobs_count, blobs);
	split_digests(a, wanted->manifests, wanted->manifests_count, manifests);
	*out = await_db_rows(db, a,
			     DB_READ("SELECT * FROM pushed_objects($1, $2, $3, $4, $5, $6)",
				     db_id(wanted->package_id), &blobs[0], &blobs[1],
				     &manifests[0], &manifests[1], wanted->cold_only),
			     read_object, sizeof(**out), &rc);
	return rc;
}

static void read_reopened(void *out, struct pg_rows *r, int row)
{
	*(struct reopened_object *)out = (struct reopened_object){
		pg_int(r, row, 0), pg_text(r, row, 1), pg_int(r, row, 2)};
}

int await_object_reopen(struct metadb *db, struct arena *a, const struct digest *d,
			struct reopened_object *out)
{
	return await_db_row(db, a, DB_WRITE("SELECT * FROM object_reopen($1, $2)", d),
			    read_reopened, out);
}

int await_bucket_failure_reported(struct metadb *db)
{
	return await_db_bool(
		db, DB_READ("SELECT figures ->> 'reachable' = 'false' OR EXISTS (SELECT FROM "
			    "problem_report WHERE code = 'bucket_write_failed' AND "
			    "reported_at > now() - interval '30 seconds') FROM bucket_state"));
}
