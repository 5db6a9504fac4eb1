/* Calls the functions of storage/object_queue.sql. */
#include "metadb/objects/queue.h"

#include <stdio.h>

#include "metadb/core/query.h"

int await_objects_enqueue(struct metadb *db, int most)
{
	return await_db_count(db, DB_WRITE("SELECT objects_enqueue($1)", most));
}

static void read_due(void *out, struct pg_rows *r, int row)
{
	struct due_object *o = out;

	*o = (struct due_object){
		.id = pg_int(r, row, 0),
		.size = (uint64_t)pg_int(r, row, 2),
		.stored = pg_bool(r, row, 3),
		.verified = pg_bool(r, row, 4),
		.tries = (int)pg_int(r, row, 5),
		.used_us = pg_int(r, row, 6),
		.gen = pg_int(r, row, 9),
		.cold = pg_bool(r, row, 10),
		.lost = pg_bool(r, row, 11),
	};
	snprintf(o->key, sizeof(o->key), "%s", pg_text(r, row, 1));
	snprintf(o->etag, sizeof(o->etag), "%s", pg_text(r, row, 12));
	o->suspect = pg_bool(r, row, 13);
	o->has_crc = pg_bool(r, row, 14);
	o->lost_for_ms = pg_int(r, row, 15);
	pg_digest(r, row, 7, &o->digest);
}

int await_objects_claim(struct metadb *db, struct arena *a, const struct object_claimant *by,
			bool copy, int most, struct due_object **out)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_WRITE("SELECT o.id, o.key, o.size, o.stored_at IS NOT NULL, "
			 "o.verified_at IS NOT NULL, o.tries, "
			 "coalesce(extract(epoch FROM o.used_at) * 1000000, 0)::bigint, "
			 "o.algorithm, o.digest, coalesce(b.gen, 0), b.cold IS TRUE, "
			 "b.lost_at IS NOT NULL, o.etag, o.suspect, o.crc32c IS NOT NULL, "
			 "coalesce(extract(epoch FROM now() - b.lost_at) * 1000, 0)::bigint "
			 "FROM objects_claim($1, $2, $3, $4) o LEFT JOIN LATERAL ("
			 "SELECT * FROM blob l WHERE l.algorithm = o.algorithm "
			 "AND l.digest = o.digest AND l.object = o.id LIMIT 1) b ON true",
			 by->incarnation, db_int8s(by->running, by->count), copy, most),
		read_due, sizeof(**out), &rc);
	return rc;
}

int await_object_release(struct metadb *db, int64_t id, int64_t incarnation, const char *error,
			 int64_t again_ms)
{
	return await_db_exec(db, DB_WRITE("SELECT object_release($1, $2, $3, CASE WHEN $4 >= 0 "
					  "THEN $4 * interval '1 millisecond' END)",
					  id, incarnation, error, again_ms));
}

static void read_dead(void *out, struct pg_rows *r, int row)
{
	*(struct dead_object *)out = (struct dead_object){
		pg_int(r, row, 0), pg_text(r, row, 1), pg_text(r, row, 2), pg_int(r, row, 3)};
}

int await_objects_claim_dead(struct metadb *db, struct arena *a,
			     const struct object_claimant *by, int64_t delay_ms, int most,
			     struct dead_object **out)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_WRITE("SELECT id, key, coalesce(multipart, ''), "
			 "(extract(epoch FROM dead_at) * 1000000)::bigint "
			 "FROM objects_claim_dead($1, $2, $3 * interval '1 millisecond', $4)",
			 by->incarnation, db_int8s(by->running, by->count), delay_ms, most),
		read_dead, sizeof(**out), &rc);
	return rc;
}

int await_objects_forget(struct metadb *db, const int64_t *id, const int64_t *dead_us,
			 size_t count)
{
	return await_db_count(db, DB_WRITE("SELECT objects_forget($1, $2)", db_int8s(id, count),
					   db_int8s(dead_us, count)));
}
