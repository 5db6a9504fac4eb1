/* Reads and aggregates storage usage through images/usage.sql. */
#include "metadb/packages/usage.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

#define COLUMNS \
	"coalesce(live, -1), coalesce(live_alone, -1), coalesce(gone, -1), owned, complete "

static void read_usage(void *out, struct pg_rows *r, int row)
{
	*(struct usage *)out = (struct usage){
		.live = pg_int(r, row, 0),
		.live_exclusive = pg_int(r, row, 1),
		.deleted = pg_int(r, row, 2),
		.owned = pg_bool(r, row, 3),
		.complete = pg_bool(r, row, 4),
	};
}

int await_usage(struct metadb *db, enum usage_of kind, int64_t id, int64_t person,
		struct usage *out)
{
	return await_db_value(db,
			      DB_READ("SELECT " COLUMNS
				      "FROM usage_read($1, $2, $3) WHERE owned IS NOT NULL",
				      db_int2(kind), id, person),
			      read_usage, out);
}

int await_usage_of_version(struct metadb *db, int64_t package_id, int64_t version,
			   int64_t person, struct usage *out)
{
	return await_db_value(db,
			      DB_READ("SELECT " COLUMNS
				      "FROM usage_read_version($1, $2, $3, $4) "
				      "WHERE owned IS NOT NULL",
				      package_id, version, person, (int64_t)USAGE_BLOBS_MAX),
			      read_usage, out);
}

int await_usage_largest(struct metadb *db, struct arena *a, int64_t account_id, int most,
			json_t **rows)
{
	return await_db_objects(db, a,
				DB_READ("SELECT name, live AS size, gone AS deleted_size "
					"FROM usage_largest($1, $2)",
					account_id, most),
				rows);
}
