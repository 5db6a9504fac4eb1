/* Calls the functions of storage/tiering.sql. */
#include "metadb/objects/tiering.h"

#include <stdio.h>

#include "metadb/core/query.h"

#define MICROS(time)	 "(extract(epoch FROM " time ") * 1000000)::bigint"
#define TIMESTAMP(param) "to_timestamp(0) + " param " * interval '1 microsecond'"

static void read_state(void *out, struct pg_rows *r, int row)
{
	*(struct tier_state *)out =
		(struct tier_state){pg_int(r, row, 0), (int)pg_int(r, row, 1)};
}

int await_tier_state(struct metadb *db, struct tier_state *out)
{
	struct arena *a = arena_new();
	int rc = await_db_row(db, a, DB_READ("SELECT " MICROS("now()") ", disks_fullest()"),
			      read_state, out);

	arena_free(a);
	return rc;
}

int await_eviction_horizon(struct metadb *db, int64_t keep_bytes, int64_t *out)
{
	return await_db_int64(db, DB_READ("SELECT " MICROS("eviction_horizon($1)"), keep_bytes),
			      out);
}

int await_evictions_enqueue(struct metadb *db, int64_t horizon, int most)
{
	int64_t count = 0;
	int rc = await_db_int64(
		db,
		DB_WRITE("SELECT evictions_enqueue(" TIMESTAMP("$1") ", $2)", horizon, most),
		&count);

	return rc < 0 ? rc : (int)count;
}

int await_warmings_enqueue(struct metadb *db, int most)
{
	return await_db_count(db, DB_WRITE("SELECT warmings_enqueue($1)", most));
}

int await_object_sums_set(struct metadb *db, int64_t id, const char *etag, uint32_t crc)
{
	return await_db_exec(db,
			     DB_WRITE("UPDATE object SET etag = $2, crc32c = $3 WHERE id = $1",
				      id, etag, (int64_t)crc));
}

int await_object_verified(struct metadb *db, int64_t keeper, const struct due_object *o)
{
	return await_db_bool(
		db, DB_WRITE("SELECT object_verified($1, $2, $3)", o->id, keeper, o->gen));
}

int await_blob_evict(struct metadb *db, int64_t keeper, const struct due_object *o, bool hashed,
		     int64_t horizon)
{
	return await_db_bool(db,
			     DB_WRITE("SELECT blob_evict($1, $2, $3, $4, " TIMESTAMP("$5") ")",
				      o->id, keeper, o->gen, hashed, horizon));
}

int await_object_damaged(struct metadb *db, int64_t keeper, const struct due_object *o)
{
	return await_db_bool(
		db, DB_WRITE("SELECT object_damaged($1, $2, $3)", o->id, keeper, o->gen));
}

int await_object_replace(struct metadb *db, int64_t keeper, const struct due_object *o)
{
	return await_db_exec(
		db, DB_WRITE("SELECT object_replace($1, $2, $3)", o->id, keeper, o->gen));
}

int await_blob_warm(struct metadb *db, int64_t keeper, const struct due_object *o,
		    int64_t upload_gen)
{
	return await_db_bool(db, DB_WRITE("SELECT blob_warm($1, $2, $3, $4)", o->id, keeper,
					  o->gen, upload_gen));
}

static void read_warming(void *out, struct pg_rows *r, int row)
{
	struct warming *w = out;

	snprintf(w->upload_id, sizeof(w->upload_id), "%s", pg_text(r, row, 0));
	w->gen = pg_int(r, row, 1);
}

int await_warming_start(struct metadb *db, int64_t keeper, enum digest_algorithm algorithm,
			struct warming *out)
{
	struct arena *a = arena_new();
	int rc = await_db_row(
		db, a,
		DB_WRITE("SELECT * FROM warming_start($1, $2)", keeper, db_int2(algorithm)),
		read_warming, out);

	arena_free(a);
	return rc;
}

int await_warmings_cancel(struct metadb *db, int64_t gen)
{
	return await_db_exec(db, DB_WRITE("SELECT warmings_cancel($1)", db_id(gen)));
}

static void read_missing(void *out, struct pg_rows *r, int row)
{
	*(struct missing_blob *)out =
		(struct missing_blob){pg_int(r, row, 0), (uint64_t)pg_int(r, row, 1),
				      pg_text(r, row, 2), pg_bool(r, row, 3)};
}

int await_chunks_missing(struct metadb *db, struct arena *a, const int64_t *gen, size_t count,
			 struct missing_blob **out)
{
	int rc;

	*out = await_db_rows(db, a,
			     DB_WRITE("SELECT * FROM chunks_missing($1)", db_int8s(gen, count)),
			     read_missing, sizeof(**out), &rc);
	return rc;
}

int await_objects_require_verification(struct metadb *db, const int64_t *gen, size_t count)
{
	return await_db_exec(
		db,
		DB_WRITE("SELECT object_suspect(o.key) FROM blob b "
			 "JOIN object o ON o.id = b.object WHERE b.gen = ANY ($1) "
			 "AND o.stored_at IS NOT NULL AND o.verified_at IS NULL ORDER BY o.id",
			 db_int8s(gen, count)));
}

int await_lost_hot_blobs(struct metadb *db, struct arena *a, int64_t after_gen,
			 struct missing_blob **out)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_READ("SELECT b.gen, b.size, blob_object_key(b), false FROM blob b "
			"WHERE b.lost_at IS NOT NULL AND NOT b.cold AND b.gen > $1 "
			"AND NOT object_is_damaged(b.object) ORDER BY b.gen LIMIT 100",
			after_gen),
		read_missing, sizeof(**out), &rc);
	return rc;
}

int await_missing_blobs_mark(struct metadb *db, const struct missing_blob *blob, size_t count,
			     bool exist)
{
	struct arena *a = arena_new();
	int64_t *gen = arena_alloc(a, count * sizeof(*gen) + 1);
	const char **key = arena_alloc(a, count * sizeof(*key) + 1);
	int rc;

	for (size_t i = 0; i < count; i++) {
		gen[i] = blob[i].gen;
		key[i] = blob[i].key;
	}
	rc = await_db_count(db, DB_WRITE("SELECT CASE WHEN $3 THEN blobs_mark_cold($1, $2) "
					 "ELSE blobs_mark_absent($1, $2) END",
					 db_int8s(gen, count), db_texts(key, count), exist));
	arena_free(a);
	return rc;
}

int await_listing_claim(struct metadb *db, int64_t keeper, int64_t interval_ms)
{
	return await_db_bool(db,
			     DB_WRITE("SELECT listing_claim($1, $2 * interval '1 millisecond')",
				      keeper, interval_ms));
}

int await_listing_compare(struct metadb *db, const char *after, const char *const *key,
			  const int64_t *size, const char *const *etag, size_t count, bool last)
{
	return await_db_count(db, DB_WRITE("SELECT listing_check($1, $2, $3, $4, $5)", after,
					   db_texts(key, count), db_int8s(size, count),
					   db_texts(etag, count), last));
}
