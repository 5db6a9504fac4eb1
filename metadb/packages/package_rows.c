/*
 * Converts the rows of a list to JSON. A page of versions can have 20 MB of text, so the
 * conversion yields to other tasks, and the query's result is freed as soon as it is copied.
 */
#include "metadb/packages/package_rows.h"

#include "proto/async/task.h"
#include "proto/json/json_arena.h"

constexpr size_t TURN_BYTES = 256 * 1024;

static void keep_result(void *out, struct pg_rows *r, int)
{
	*(struct pg_rows *)out = *r;
}

int await_list_rows(struct metadb *db, struct arena *a, const struct db_query *q, json_t **rows,
		    json_t **first)
{
	struct arena *scratch = arena_new();
	struct pg_rows result = {};
	size_t bytes = 0;
	int rc = await_db_row(db, scratch, q, keep_result, &result);

	*rows = arena_own_json(a, json_array());
	for (int i = 0; rc == 0 && i < pg_rows_count(&result); i++) {
		json_t *row = arena_own_json(a, pg_row_json(&result, i)), *value;
		const char *name;

		if (i == 0 && first != NULL)
			*first = row;
		if (!pg_null(&result, i, 0))
			json_array_append(*rows, row);
		json_object_foreach(row, name, value)
			bytes += json_string_length(value);
		if (bytes >= TURN_BYTES) {
			bytes = 0;
			rc = await_sleep(0);
		}
	}
	arena_free(scratch);
	return rc < 0 ? rc : result.error;
}
