/* Wrappers of the SQL functions of images/version_deletes.sql. */
#include "metadb/packages/version_deletes.h"

#include "metadb/core/metadb_private.h"

/* Rows behind the first, which has the status. */
static void take_effects(struct pg_rows *r, struct arena *a, struct version_effects *out)
{
	int rows = pg_rows_count(r);

	out->effect = arena_alloc(a, (size_t)rows * sizeof(*out->effect));
	for (int row = 1; row < rows; row++) {
		struct version_effect *e = &out->effect[out->count++];

		*e = (struct version_effect){
			.what = (unsigned)pg_int(r, row, 1),
			.id = pg_int(r, row, 2),
			.tags = pg_null(r, row, 5) ? "[]" : pg_text(r, row, 5),
		};
		pg_digest(r, row, 3, &e->digest);
	}
}

struct removal_result {
	struct arena *arena;
	int64_t status;
	struct version_effects *effects;
};

static void read_removal(void *out, struct pg_rows *r, int row)
{
	struct removal_result *result = out;

	result->status = pg_int(r, row, 0);
	take_effects(r, result->arena, result->effects);
}

int await_version_remove(struct metadb *db, struct arena *a, const struct actor *who,
			 const struct version_removal *v, struct version_effects *out)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_CONFLICT, VERSION_LAST,
				     VERSION_MANY};
	const struct db_query *q =
		DB_QUERY(v->dry_run ? PG_READ : PG_WRITE,
			 "SELECT status, effect, id, algorithm, digest, tags "
			 "FROM version_remove(" ACTOR_SQL ", $5, $6, $7, $8, $9, $10)",
			 who, v->package_id, v->id, db_int2(v->mode), v->force, v->dry_run,
			 db_int8s(v->assume_deleted, v->assume_deleted_count));
	struct removal_result result = {.arena = a, .effects = out};
	int rc;

	*out = (struct version_effects){};
	rc = await_db_row(db, a, q, read_removal, &result);
	if (rc < 0)
		return rc;
	return (uint64_t)result.status < countof(answer) ? answer[result.status] : ERR_PROTOCOL;
}

int await_version_restore(struct metadb *db, const struct actor *who, int64_t package_id,
			  int64_t id)
{
	static const int answer[] = {0, ERR_NOT_FOUND};

	return await_db_status(
		db,
		DB_WRITE("SELECT version_restore(" ACTOR_SQL ", $5, $6)", who, package_id, id),
		answer, 2);
}

struct purge_result {
	int rc;
	struct digest *needed_by;
};

static void read_purge(void *out, struct pg_rows *r, int row)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_DENIED, ERR_CONFLICT};
	struct purge_result *result = out;
	uint64_t status = (uint64_t)pg_int(r, row, 0);

	result->rc = status < countof(answer) ? answer[status] : ERR_PROTOCOL;
	if (result->rc == ERR_CONFLICT)
		pg_digest(r, row, 1, result->needed_by);
}

int await_version_purge(struct metadb *db, const struct actor *who, int64_t package_id,
			int64_t id, bool force, struct digest *needed_by)
{
	struct purge_result result = {.needed_by = needed_by};
	int rc = await_db_value(db,
				DB_WRITE("SELECT status, needed_by_algorithm, needed_by_digest "
					 "FROM version_purge(" ACTOR_SQL ", $5, $6, $7)",
					 who, package_id, id, force),
				read_purge, &result);

	return rc < 0 ? rc : result.rc;
}
