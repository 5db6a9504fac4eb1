/* Calls trust/manifest_classes.sql. */
#include "metadb/trust/inspections.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

static bool read_digest(struct pg_rows *r, int row, int column, struct digest *out)
{
	const char *text = pg_text(r, row, column);

	return digest_parse(text, strlen(text), out) == 0;
}

static void read_inspection(void *arg, struct pg_rows *r, int row)
{
	struct inspection *out = arg;

	out->manifest_id = pg_int(r, row, 0);
	out->package_id = pg_int(r, row, 1);
	out->has_config = read_digest(r, row, 2, &out->config);
	out->has_layer = read_digest(r, row, 3, &out->layer);
}

int await_inspection_for_pull(struct metadb *db, struct arena *a, int64_t manifest_id,
			      struct inspection *out)
{
	return await_db_row(db, a,
			    DB_READ("SELECT * FROM inspection_for_pull($1)", manifest_id),
			    read_inspection, out);
}

int await_inspection_claim(struct metadb *db, struct arena *a, struct inspection *out)
{
	return await_db_row(db, a, DB_WRITE("SELECT * FROM inspection_claim()"),
			    read_inspection, out);
}

int await_inspection_finish(struct metadb *db, int64_t manifest_id, bool unpackable)
{
	return await_db_exec(
		db, DB_WRITE("SELECT inspection_finish($1, $2)", manifest_id, unpackable));
}
