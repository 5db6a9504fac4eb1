/* Each function is one statement; see remotes/fills.sql. */
#include "metadb/remotes/fills.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

#define MS " * interval '1 millisecond'"
constexpr int CHUNK_BYTES = 4 + SHA256_BYTES;

static void read_claim(void *out, struct pg_rows *r, int row)
{
	*(struct fill_claim *)out = (struct fill_claim){
		pg_int(r, row, 0), (int32_t)pg_int(r, row, 1), pg_int(r, row, 2)};
}

int await_fill_claim(struct metadb *db, int64_t remote_id, int64_t package_id,
		     const struct digest *d, int64_t size, struct fill_claim *out)
{
	struct arena *a = arena_new();
	int rc = await_db_row(db, a,
			      DB_WRITE("SELECT * FROM fill_claim($1, $2, $3, $4, $5, $6" MS
				       ", $7" MS ", $8" MS ")",
				       remote_id, package_id, d, size, (int64_t)FILL_LEASE_MS,
				       db->upload_life_ms, db->protection_ms),
			      read_claim, out);

	arena_free(a);
	return rc;
}

int await_fill_take_over(struct metadb *db, struct fill_claim *c)
{
	int rc = await_db_count(db, DB_WRITE("SELECT fill_take_over($1, $2" MS ")", c->id,
					     (int64_t)FILL_LEASE_MS));

	c->number = rc < 0 ? 0 : rc;
	return rc < 0 ? rc : 0;
}

static int claim_result(int held)
{
	return held < 0 ? held : held ? 0 : ERR_CONFLICT;
}

int await_fill_renew(struct metadb *db, const struct fill_claim *c, int64_t size,
		     int64_t lease_ms)
{
	return claim_result(
		await_db_bool(db, DB_WRITE("SELECT fill_renew($1, $2, $3, $4" MS ")", c->id,
					   c->number, size, lease_ms)));
}

int await_fill_fail(struct metadb *db, const struct fill_claim *c, const struct fill_outcome *o)
{
	return claim_result(
		await_db_bool(db, DB_WRITE("SELECT fill_fail($1, $2, $3, $4, $5, $6)", c->id,
					   c->number, db_int2(o->status), db_int2(o->state),
					   o->retry_after, o->message)));
}

int await_fill_commit(struct metadb *db, const struct fill_claim *c, const struct upload *u,
		      bool complete)
{
	return await_db_exec(db, DB_WRITE("SELECT fill_commit($1, $2, $3, $4, $5, $6" MS ")",
					  c->id, c->number, u != NULL ? u->version : 0,
					  db_id(u != NULL ? 0 : c->sibling_id), complete,
					  db->protection_ms));
}

int await_fill_commit_stored(struct metadb *db, const struct fill_claim *c,
			     const struct upload *u, const struct upload_seal *seal,
			     bool complete)
{
	return await_db_exec(db, DB_WRITE("SELECT fill_commit_stored($1, $2, $3, $4, $5" MS
					  ", $6, nullif($7, '')), object_written($6, $8)",
					  c->id, c->number, u->version, complete,
					  db->protection_ms, u->gen, seal->key, seal->etag));
}

struct reading {
	struct fill_row *fill;
	struct arena *arena;
	int rc;
};

static void read_fill(void *arg, struct pg_rows *r, int row)
{
	struct reading *reading = arg;
	struct fill_row *f = reading->fill;
	struct slice chunks = pg_bytes(r, row, 9);
	const unsigned char *p = (const unsigned char *)chunks.data;

	*f = (struct fill_row){
		.outcome = {(enum fill_status)pg_int(r, row, 0),
			    (enum remote_state)pg_int(r, row, 1), (int)pg_int(r, row, 2),
			    pg_text(r, row, 3)},
		.size = pg_int(r, row, 4),
		.expired = pg_bool(r, row, 5),
		.upload = {.package_id = pg_int(r, row, 7), .account_id = pg_int(r, row, 8)},
		.count = chunks.len / CHUNK_BYTES,
	};
	snprintf(f->upload.id, sizeof(f->upload.id), "%s", pg_text(r, row, 6));
	if (!pg_null(r, row, 10))
		reading->rc = upload_from_row(r, row, 10, &f->upload);
	f->chunks = arena_alloc(reading->arena, (f->count + 1) * sizeof(*f->chunks));
	for (size_t i = 0; i < f->count; i++, p += CHUNK_BYTES) {
		f->chunks[i].len = (uint32_t)p[0] << 24 | p[1] << 16 | p[2] << 8 | p[3];
		memcpy(f->chunks[i].digest, p + 4, SHA256_BYTES);
	}
}

int await_fill_read(struct metadb *db, struct arena *a, int64_t id, uint32_t first_chunk,
		    struct fill_row *out)
{
	struct reading reading = {out, a, 0};
	int rc = await_db_row(
		db, a,
		DB_READ("SELECT f.status, f.state, f.retry_after, f.message, f.size, "
			"f.claimed_until <= now(), u.id::text, u.package_id, u.account_id, "
			"(SELECT string_agg(int4send(c.len) || c.digest, '' ORDER BY c.idx) "
			"FROM chunk c WHERE c.gen = u.gen AND c.idx >= $2), "
			"u.gen, u.version, u.size, u.chunks, u.algorithm, u.state "
			"FROM fill f LEFT JOIN LATERAL "
			"(SELECT * FROM upload WHERE id = f.upload_id LIMIT 1) u ON true "
			"WHERE f.id = $1",
			id, (int32_t)first_chunk),
		read_fill, &reading);

	return rc < 0 ? rc : reading.rc;
}

int await_shared_package_lists(struct metadb *db, int64_t account_id, const char *name,
			       const struct digest *d)
{
	return await_db_bool(
		db, DB_READ("SELECT EXISTS (SELECT FROM package p WHERE p.namespace_id = $1 "
			    "AND p.name = $2 AND p.deleted_at IS NULL AND p.visibility > 0 "
			    "AND (EXISTS (SELECT FROM manifest_absent a "
			    "WHERE a.package_id = p.id AND a.algorithm = $3 AND a.digest = $4) "
			    "OR EXISTS (SELECT FROM manifest m WHERE m.package_id = p.id "
			    "AND m.algorithm = $3 AND m.digest = $4)))",
			    account_id, name, d));
}

int await_missing_blob_size(struct metadb *db, int64_t package_id, const struct digest *d,
			    int64_t *out)
{
	return await_db_int64(
		db,
		DB_READ("SELECT CASE WHEN min(size) = max(size) THEN min(size) ELSE -1 END "
			"FROM manifest_missing_blob "
			"WHERE package_id = $1 AND algorithm = $2 AND digest = $3",
			package_id, d),
		out);
}
