/* One-call queries, built on the transactions of pg_tx.h. */
#include "metadb/core/query.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/core/metadb_private.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"

void pg_bind_json(struct pg_stmt *s, const json_t *json)
{
	char *text = json_dumps(json, JSON_COMPACT | JSON_ENCODE_ANY);

	pg_bind_text(s, text == NULL ? NULL : arena_strdup(s->arena, text));
	free(text);
}

static void bind_int4s(struct pg_stmt *s, const uint16_t *number, size_t count)
{
	struct pg_array list;

	pg_array_init(&list, s->arena, PG_INT4, count);
	for (size_t i = 0; i < count; i++)
		pg_array_int4(&list, number[i]);
	pg_bind_array(s, &list);
}

static void bind_param(struct pg_stmt *s, const struct db_param *p)
{
	switch (p->type) {
	case DB_PARAM_BOOL:
		pg_bind_bool(s, p->number);
		break;
	case DB_PARAM_INT2:
		pg_bind_int2(s, (int)p->number);
		break;
	case DB_PARAM_INT4:
		pg_bind_int4(s, (int32_t)p->number);
		break;
	case DB_PARAM_INT8:
	case DB_PARAM_ID:
		if (p->type == DB_PARAM_ID && p->number == 0)
			pg_bind_null(s, PG_INT8);
		else
			pg_bind_int8(s, p->number);
		break;
	case DB_PARAM_TEXT:
		pg_bind_text(s, p->data);
		break;
	case DB_PARAM_BYTES:
		pg_bind_bytes(s, p->data, (size_t)p->number);
		break;
	case DB_PARAM_DIGEST:
		pg_bind_digest(s, p->data);
		break;
	case DB_PARAM_ACTOR:
		pg_bind_actor(s, p->data);
		break;
	case DB_PARAM_ARRAY:
		pg_bind_array(s, (struct pg_array *)p->data);
		break;
	case DB_PARAM_INT2S:
		pg_bind_int2s(s, p->data, (size_t)p->number);
		break;
	case DB_PARAM_INT4S:
		bind_int4s(s, p->data, (size_t)p->number);
		break;
	case DB_PARAM_INT8S:
		pg_bind_int8s(s, p->data, (size_t)p->number);
		break;
	case DB_PARAM_TEXTS:
		pg_bind_texts(s, p->data, (size_t)p->number);
		break;
	case DB_PARAM_JSON:
		pg_bind_json(s, p->data);
		break;
	}
}

/* Does not parse the SQL: a $n inside a quoted string counts, too. */
static long highest_placeholder(const char *sql)
{
	long highest = 0;

	while ((sql = strchr(sql, '$')) != NULL) {
		long n = strtol(++sql, NULL, 10);

		if (n > highest)
			highest = n;
	}
	return highest;
}

/* Returns NULL if the parameter count is wrong. PostgreSQL would ignore surplus parameters. */
static struct pg_tx *add(struct pg_tx *tx, const struct db_query *q)
{
	struct pg_stmt *s = pg_tx_add(tx, q->param[0].data);
	char quoted[256];

	for (size_t i = 1; i < q->count; i++)
		bind_param(s, &q->param[i]);
	if (s->count == highest_placeholder(s->sql))
		return tx;
	log_error("SQL statement has the wrong number of parameters",
		  "expected=%ld bound=%d sql=%s", highest_placeholder(s->sql), s->count,
		  log_quote(quoted, sizeof(quoted), s->sql, strlen(s->sql)));
	return NULL;
}

static struct pg_tx *prepare(struct metadb *db, struct arena *a, const struct db_query *q)
{
	struct pg_tx *tx = pg_tx_new(db, a, q->effect);

	if (q->idempotent)
		pg_tx_allow_repeat(tx);
	return add(tx, q);
}

/* Runs `q`, and `then` unless it is NULL, as one transaction. */
static int await_both(struct metadb *db, struct arena *a, const struct db_query *q,
		      const struct db_query *then, struct pg_tx **tx)
{
	assert(then == NULL || then->effect == PG_READ ||
	       (q->effect == PG_WRITE && !q->idempotent));
	*tx = prepare(db, a, q);
	if (*tx != NULL && then != NULL)
		*tx = add(*tx, then);
	return *tx == NULL ? -EINVAL : await_pg_tx(*tx);
}

int await_db_row(struct metadb *db, struct arena *a, const struct db_query *q,
		 db_row_reader *read, void *out)
{
	struct pg_tx *tx;
	int rc = await_both(db, a, q, NULL, &tx);

	if (rc < 0 || read == NULL)
		return rc;
	if (pg_rows_count(pg_tx_rows(tx, 0)) == 0)
		return ERR_NOT_FOUND;
	read(out, pg_tx_rows(tx, 0), 0);
	return pg_tx_error(tx);
}

void *await_db_rows(struct metadb *db, struct arena *a, const struct db_query *q,
		    db_row_reader *read, size_t size, int *rc)
{
	struct pg_tx *tx = prepare(db, a, q);

	*rc = -EINVAL;
	return tx == NULL ? NULL : await_pg_list(tx, size, read, rc);
}

int await_db_value(struct metadb *db, const struct db_query *q, db_row_reader *read, void *out)
{
	struct arena *a = arena_new();
	int rc = await_db_row(db, a, q, read, out);

	arena_free(a);
	return rc;
}

static void read_bool(void *out, struct pg_rows *r, int row)
{
	*(bool *)out = pg_bool(r, row, 0);
}

void db_read_int64(void *out, struct pg_rows *r, int row)
{
	*(int64_t *)out = pg_int(r, row, 0);
}

static void read_text(void *out, struct pg_rows *r, int row)
{
	*(const char **)out = pg_text(r, row, 0);
}

int await_db_exec(struct metadb *db, const struct db_query *q)
{
	return await_db_value(db, q, NULL, NULL);
}

int await_db_bool(struct metadb *db, const struct db_query *q)
{
	bool value = false;
	int rc = await_db_value(db, q, read_bool, &value);

	return rc < 0 ? rc : value;
}

int await_db_int64(struct metadb *db, const struct db_query *q, int64_t *out)
{
	return await_db_value(db, q, db_read_int64, out);
}

int await_db_count(struct metadb *db, const struct db_query *q)
{
	int64_t value = 0;
	int rc = await_db_int64(db, q, &value);

	if (rc < 0)
		return rc;
	if (value >= 0 && value <= INT_MAX)
		return (int)value;
	log_error("SQL statement returned a count that is out of range", "count=%lld",
		  (long long)value);
	return ERR_PROTOCOL;
}

int await_db_yes(struct metadb *db, const struct db_query *q, int no)
{
	int rc = await_db_bool(db, q);

	return rc < 0 ? rc : rc ? 0 : no;
}

int await_db_text(struct metadb *db, struct arena *a, const struct db_query *q,
		  const char **out)
{
	return await_db_row(db, a, q, read_text, out);
}

static int read_status(struct pg_tx *tx, const int *results, int count)
{
	int64_t status;

	if (pg_rows_count(pg_tx_rows(tx, 0)) == 0)
		return ERR_NOT_FOUND;
	status = pg_int(pg_tx_rows(tx, 0), 0, 0);
	if (pg_tx_error(tx) < 0)
		return pg_tx_error(tx);
	if (status < 0 || status >= count)
		return ERR_PROTOCOL;
	return results == NULL ? (int)status : results[status];
}

int await_db_status_then(struct metadb *db, const struct db_query *q,
			 const struct db_query *then, const int *results, int count)
{
	struct arena *a = arena_new();
	struct pg_tx *tx;
	int rc = await_both(db, a, q, then, &tx);

	if (rc == 0)
		rc = read_status(tx, results, count);
	arena_free(a);
	return rc;
}

int await_db_status_after(struct metadb *db, const struct db_query *step,
			  const struct db_query *q, const int *results, int count)
{
	struct arena *a;
	struct pg_tx *tx;
	int status = 0, rc;

	if (task_caller()->sandbox != NULL) {
		while ((rc = await_db_bool(db, step)) == 1)
			;
		return rc < 0 ? rc : await_db_status(db, q, results, count);
	}
	a = arena_new();
	tx = pg_tx_new(db, a, PG_WRITE);
	rc = await_pg_begin(tx);
	for (bool more = rc == 0; more; more = rc == 0 && pg_bool(pg_tx_rows(tx, 0), 0, 0))
		rc = add(tx, step) == NULL ? -EINVAL : await_pg_tx(tx);
	if (rc == 0)
		rc = await_pg_guard(tx);
	if (rc == 0)
		rc = add(tx, q) == NULL ? -EINVAL : await_pg_tx(tx);
	if (rc == 0) {
		status = read_status(tx, results, count);
		rc = await_pg_commit(tx);
	}
	arena_free(a);
	return rc < 0 ? rc : status;
}

int await_db_status(struct metadb *db, const struct db_query *q, const int *results, int count)
{
	return await_db_status_then(db, q, NULL, results, count);
}

static void read_pair(void *out, struct pg_rows *r, int row)
{
	int64_t *pair = out;

	pair[0] = pg_int(r, row, 0);
	pair[1] = pg_int(r, row, 1);
}

int await_db_created(struct metadb *db, const struct db_query *q, int count, int64_t *id)
{
	int64_t pair[2] = {};
	int rc = await_db_value(db, q, read_pair, pair);

	*id = pair[1];
	if (rc < 0)
		return rc;
	return pair[0] < 0 || pair[0] >= count ? ERR_PROTOCOL : (int)pair[0];
}

int await_db_page(struct metadb *db, struct arena *a, const struct db_query *rows,
		  const struct db_query *total, struct db_page *out)
{
	struct pg_tx *tx;
	int rc = await_both(db, a, rows, total, &tx);

	*out = (struct db_page){arena_own_json(a, json_array()), 0};
	if (rc < 0)
		return rc;
	for (int i = 0; i < pg_rows_count(pg_tx_rows(tx, 0)); i++)
		json_array_append_new(out->rows, pg_row_json(pg_tx_rows(tx, 0), i));
	if (total != NULL)
		out->total = pg_int(pg_tx_rows(tx, 1), 0, 0);
	else
		out->total = json_integer_value(
			json_object_get(json_array_get(out->rows, 0), "_total"));
	return pg_tx_error(tx);
}

int await_db_objects(struct metadb *db, struct arena *a, const struct db_query *q,
		     json_t **rows)
{
	struct db_page page;
	int rc = await_db_page(db, a, q, NULL, &page);

	*rows = page.rows;
	return rc;
}

int await_db_object(struct metadb *db, struct arena *a, const struct db_query *q, json_t **row)
{
	json_t *rows;
	int rc = await_db_objects(db, a, q, &rows);

	*row = json_array_get(rows, 0);
	return rc == 0 && *row == NULL ? ERR_NOT_FOUND : rc;
}

static const json_t *column_of(const json_t *row, const char *column)
{
	const json_t *value = json_object_get(row, column);

	assert(value != NULL);
	return value;
}

int64_t row_int(const json_t *row, const char *column)
{
	return json_integer_value(column_of(row, column));
}

bool row_bool(const json_t *row, const char *column)
{
	return json_is_true(column_of(row, column));
}

const char *row_text(const json_t *row, const char *column)
{
	const char *text = json_string_value(column_of(row, column));

	return text == NULL ? "" : text;
}
