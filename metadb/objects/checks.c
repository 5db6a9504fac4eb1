/* Reads rows of `object`, and calls the functions of storage/object_checks.sql. */
#include "metadb/objects/checks.h"

#include "metadb/core/query.h"
#include "proto/settings/settings.h"

constexpr int DETACH_BATCH = 1000;
#define SELECT_OBJECT                                                            \
	"SELECT key, dead_at IS NULL AND digest IS NOT NULL AND "                \
	"(stored_at IS NOT NULL OR damaged), size, algorithm, digest, damaged, " \
	"etag "                                                                  \
	"FROM (SELECT *, stored_at IS NULL AND (cold OR used_at IS NOT NULL OR " \
	"(SELECT b.lost_at FROM blob b WHERE b.algorithm = o.algorithm "         \
	"AND b.digest = o.digest) IS NOT NULL) AS damaged FROM object o) o "

static void read_progress(void *out, struct pg_rows *r, int row)
{
	*(struct blob_progress *)out =
		(struct blob_progress){pg_int(r, row, 0), pg_int(r, row, 1), pg_int(r, row, 2),
				       pg_int(r, row, 3), pg_int(r, row, 4), pg_int(r, row, 5),
				       pg_int(r, row, 6), pg_int(r, row, 7), pg_int(r, row, 8)};
}

int await_blob_progress(struct metadb *db, struct blob_progress *p)
{
	struct arena *a = arena_new();
	int rc = await_db_row(
		db, a,
		DB_READ("SELECT coalesce($1, (extract(epoch FROM now()) * 1000000)::bigint), "
			"count(*) FILTER (WHERE b.lost_at IS NULL AND o.stored_at IS NULL AND "
			"($1 IS NULL OR b.created_at <= to_timestamp($1 / 1000000.0))), "
			"count(*) FILTER (WHERE b.lost_at IS NULL AND b.cold), "
			"count(*) FILTER (WHERE b.lost_at IS NULL AND o.suspect), "
			"count(b.lost_at), count(b.lost_at) FILTER (WHERE CASE WHEN b.lost_at "
			"IS NOT NULL THEN blob_is_needed(b.algorithm, b.digest) END), "
			"count(b.lost_at) FILTER (WHERE o.error IS NOT NULL "
			"OR o.due_at <= now() + interval '1 second'), "
			"(SELECT count(*) FROM node WHERE retired_at IS NULL "
			"AND state IN (1, 2) AND (incarnation <> compared_incarnation "
			"OR seen_at < now() - $2 * interval '1 millisecond')), "
			"(SELECT count(DISTINCT part) FROM partition_owes "
			"WHERE $1 IS NULL OR since <= to_timestamp($1 / 1000000.0)) "
			"FROM blob b LEFT JOIN object o ON o.id = b.object WHERE b.size > 0",
			db_id(p->since_us), settings()->keeper_heartbeat_timeout),
		read_progress, p);

	arena_free(a);
	return rc;
}

int await_lost_objects_retry(struct metadb *db)
{
	return await_db_exec(db, DB_WRITE("SELECT objects_retry(ARRAY(SELECT object FROM blob "
					  "WHERE lost_at IS NOT NULL))"));
}

static void read_object(void *out, struct pg_rows *r, int row)
{
	struct object_row *o = out;

	*o = (struct object_row){.key = pg_text(r, row, 0),
				 .expected = pg_bool(r, row, 1),
				 .damaged = pg_bool(r, row, 5),
				 .etag = pg_text(r, row, 6),
				 .size = (uint64_t)pg_int(r, row, 2)};
	if (o->expected)
		pg_digest(r, row, 3, &o->digest);
}

int await_object_rows(struct metadb *db, struct arena *a, const char *after, int most,
		      struct object_row **out)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_READ(SELECT_OBJECT "WHERE key > $1 ORDER BY key LIMIT $2", after, most),
		read_object, sizeof(**out), &rc);
	return rc;
}

int await_object_row(struct metadb *db, struct arena *a, const char *key,
		     struct object_row *out)
{
	return await_db_row(db, a, DB_READ(SELECT_OBJECT "WHERE key = $1", key), read_object,
			    out);
}

int await_object_suspect(struct metadb *db, const char *key)
{
	return await_db_exec(db, DB_WRITE("SELECT object_suspect($1)", key));
}

static void read_text(void *out, struct pg_rows *r, int row)
{
	*(const char **)out = pg_text(r, row, 0);
}

int await_object_keys_unknown(struct metadb *db, struct arena *a, const char *const *keys,
			      size_t count, const char ***out)
{
	int rc;

	*out = await_db_rows(db, a,
			     DB_READ("SELECT object_keys_unknown($1)", db_texts(keys, count)),
			     read_text, sizeof(**out), &rc);
	return rc;
}

int await_blob_images(struct metadb *db, struct arena *a, const struct digest *d, int most,
		      const char ***out)
{
	int rc;

	*out = await_db_rows(db, a, DB_READ("SELECT blob_images($1, $2) LIMIT $3", d, most),
			     read_text, sizeof(**out), &rc);
	return rc;
}

int await_objects_detach(struct metadb *db)
{
	int64_t count;
	int rc =
		await_db_int64(db, DB_WRITE("SELECT objects_detach($1)", DETACH_BATCH), &count);

	return rc < 0 ? rc : count < 0 ? ERR_NOT_FOUND : (int)count;
}

int await_objects_record(struct metadb *db, const char *action, int64_t objects)
{
	return await_db_exec(db, DB_WRITE("SELECT record(NULL, $1, NULL, NULL, "
					  "jsonb_build_object('url', $2, 'objects', $3))",
					  action, settings()->bucket_url, objects));
}
