/* Reads and aggregates storage usage through schema/functions/usage.sql. */
#include "metadb/packages/usage.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

#define COLUMNS \
	"coalesce(live, -1), coalesce(live_alone, -1), coalesce(gone, -1), owned, complete "

/* Reads the statement's single row, and frees the arena. */
static int await_row(struct pg_tx *tx, struct arena *a, struct usage *out)
{
	int rc = await_pg_tx(tx);
	struct pg_rows *r;

	if (rc == 0) {
		r = pg_tx_rows(tx, 0);
		if (pg_null(r, 0, 3))
			rc = ERR_NOT_FOUND;
	}
	if (rc == 0) {
		*out = (struct usage){
			.live = pg_int(r, 0, 0),
			.live_exclusive = pg_int(r, 0, 1),
			.deleted = pg_int(r, 0, 2),
			.owned = pg_bool(r, 0, 3),
			.complete = pg_bool(r, 0, 4),
		};
		rc = pg_tx_error(tx);
	}
	arena_free(a);
	return rc;
}

int await_usage(struct metadb *db, enum usage_of kind, int64_t id, int64_t person,
		struct usage *out)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT " COLUMNS "FROM usage_read($1, $2, $3)");

	pg_bind_int2(s, kind);
	pg_bind_int8(s, id);
	pg_bind_int8(s, person);
	return await_row(tx, a, out);
}

int await_usage_of_version(struct metadb *db, int64_t package_id, int64_t version,
			   int64_t person, struct usage *out)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s =
		pg_tx_add(tx, "SELECT " COLUMNS "FROM usage_read_version($1, $2, $3, $4)");

	pg_bind_int8(s, package_id);
	pg_bind_int8(s, version);
	pg_bind_int8(s, person);
	pg_bind_int8(s, USAGE_BLOBS_MAX);
	return await_row(tx, a, out);
}

static void read_package(void *element, struct pg_rows *r, int row)
{
	struct package_usage *p = element;

	*p = (struct package_usage){pg_text(r, row, 0), pg_int(r, row, 1), pg_int(r, row, 2)};
}

int await_usage_largest(struct metadb *db, struct arena *a, int64_t account_id, int most,
			struct package_usage **out)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_READ("SELECT name, live, gone FROM usage_largest($1, $2)", account_id, most),
		read_package, sizeof(**out), &rc);
	return rc;
}

int await_usage_aggregate(struct metadb *db)
{
	return await_db_bool(db, DB_WRITE("SELECT usage_fold($1)", USAGE_BATCH));
}
