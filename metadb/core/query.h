/*
 * Runs one SQL statement in one call: binds its parameters, executes it as its own transaction,
 * reads the result and checks for errors.
 *
 *   return await_db_exec(db, DB_WRITE("UPDATE team SET name = $2 WHERE id = $1", id, name));
 *
 * The C type of each argument selects its SQL type; any other type does not compile.
 *
 *   int64_t           bigint       char *                  text; NULL is NULL
 *   int32_t           integer      struct slice            bytea
 *   bool              boolean      struct pg_array *       an array of its element type
 *   struct db_param   see below    const struct digest *   two parameters: algorithm, bytes
 *   json_t *          text: write $n::jsonb; NULL is NULL
 *   const struct actor *           $1 to $4, written as ACTOR_SQL; must come first
 *
 * In C, `true`, `a > b` and small constants are ints: cast them to bool or int64_t as needed.
 * Statements are prepared once per text, so the same SQL must always get the same types.
 * All functions return the errors of metadb/core/metadb.h, and -EINVAL (logged) if the number
 * of parameters differs from the statement's highest $n.
 */
#pragma once

#include "metadb/core/pg_tx.h"

/* One argument of a query. Built by the macros and functions below. */
struct db_param {
	enum db_param_type {
		DB_PARAM_BOOL,
		DB_PARAM_INT2,
		DB_PARAM_INT4,
		DB_PARAM_INT8,
		DB_PARAM_ID,
		DB_PARAM_TEXT,
		DB_PARAM_BYTES,
		DB_PARAM_DIGEST,
		DB_PARAM_ACTOR,
		DB_PARAM_ARRAY,
		DB_PARAM_INT2S,
		DB_PARAM_INT4S,
		DB_PARAM_INT8S,
		DB_PARAM_TEXTS,
		DB_PARAM_JSON,
	} type;
	int64_t number; /* the value, or the length of `data` */
	const void *data;
};

struct db_query {
	enum pg_effect effect;
	bool idempotent;
	size_t count;
	const struct db_param *param; /* param[0] is the SQL text */
};

/*
 * DB_READ(sql, argument…), DB_WRITE(sql, argument…): a query with up to 15 arguments, valid
 * until the end of the enclosing block. The SQL must be a string literal. Only reads are
 * retried after a lost connection, so a statement that changes anything must use DB_WRITE.
 */
#define DB_READ(...)  DB_QUERY(PG_READ, "" __VA_ARGS__)
#define DB_WRITE(...) DB_QUERY(PG_WRITE, "" __VA_ARGS__)
/* A write that a request may repeat if an outage has left its outcome unknown. */
#define DB_WRITE_IDEMPOTENT(...) \
	DB_QUERY_EXPAND(PG_WRITE, true, DB_COUNT(__VA_ARGS__), "" __VA_ARGS__)

/* Discards the result. Returns 0. */
int await_db_exec(struct metadb *db, const struct db_query *q) MUST_CHECK;

/* These read the first column of the first row. NULL reads as false, 0 or "". They return
 * ERR_NOT_FOUND if there is no row, and ERR_PROTOCOL if the column has another type. */
int await_db_bool(struct metadb *db, const struct db_query *q) MUST_CHECK; /* 1 or 0 */
/* Returns the value; ERR_PROTOCOL unless it is between 0 and INT_MAX. */
int await_db_count(struct metadb *db, const struct db_query *q) MUST_CHECK;
/* Returns 0 if the value is true, and otherwise the result code `no`. */
int await_db_yes(struct metadb *db, const struct db_query *q, int no) MUST_CHECK;
int await_db_int64(struct metadb *db, const struct db_query *q, int64_t *out) MUST_CHECK;
int await_db_text(struct metadb *db, struct arena *a, const struct db_query *q,
		  const char **out) MUST_CHECK;

/* Fills `out` from a row with pg_int(), pg_text() and so on. It need not check for errors.
 * Strings and bytes stay valid until the arena is freed. */
typedef void db_row_reader(void *out, struct pg_rows *r, int row);
/* Reads the first column into an int64_t. */
db_row_reader db_read_int64;

/* Reads the first row. Returns 0, or ERR_NOT_FOUND if there is none. */
int await_db_row(struct metadb *db, struct arena *a, const struct db_query *q,
		 db_row_reader *read, void *out) MUST_CHECK;
/* The same for a result without pointers, which needs no arena. */
int await_db_value(struct metadb *db, const struct db_query *q, db_row_reader *read,
		   void *out) MUST_CHECK;
/* Returns an array in the arena with one element of `size` bytes per row. *rc receives the
 * number of rows, or an error. */
void *await_db_rows(struct metadb *db, struct arena *a, const struct db_query *q,
		    db_row_reader *read, size_t size, int *rc);

/*
 * For an SQL function that returns a status from 0 to `count` - 1 in its first column. Returns
 * results[status], or the status itself if `results` is NULL.
 */
int await_db_status(struct metadb *db, const struct db_query *q, const int *results,
		    int count) MUST_CHECK;
/* For a function that returns such a status and the ID of a new row. Returns the status. */
int await_db_created(struct metadb *db, const struct db_query *q, int count,
		     int64_t *id) MUST_CHECK;
/* await_db_status() that runs `then` in the same transaction unless it is NULL. */
int await_db_status_then(struct metadb *db, const struct db_query *q,
			 const struct db_query *then, const int *results, int count) MUST_CHECK;
/* await_db_status() that first repeats `step` in the same transaction until it returns false.
 */
int await_db_status_after(struct metadb *db, const struct db_query *step,
			  const struct db_query *q, const int *results, int count) MUST_CHECK;

/*
 * These return rows as JSON objects with one member per column name (see pg_row_json()), which
 * the arena owns. gateway/api/object.h turns them into responses.
 */
struct db_page {
	json_t *rows;  /* an array */
	int64_t total; /* of all pages */
};
/* Reads the first row. Returns 0, or ERR_NOT_FOUND if there is none. */
int await_db_object(struct metadb *db, struct arena *a, const struct db_query *q,
		    json_t **row) MUST_CHECK;
int await_db_objects(struct metadb *db, struct arena *a, const struct db_query *q,
		     json_t **rows) MUST_CHECK;
/* Runs both queries in one round trip. `total` returns one integer. If it is NULL, the total is
 * the first row's column `_total`, or 0 if there is no row. */
int await_db_page(struct metadb *db, struct arena *a, const struct db_query *rows,
		  const struct db_query *total, struct db_page *out) MUST_CHECK;

/* The column must exist. NULL reads as 0, false or "". */
int64_t row_int(const json_t *row, const char *column);
bool row_bool(const json_t *row, const char *column);
const char *row_text(const json_t *row, const char *column);

/* Binds JSON as text, for a statement of pg_tx_add(). NULL is NULL. */
void pg_bind_json(struct pg_stmt *s, const json_t *json);

/* Parameters that the C type alone cannot select. */
/* clang-format off */
static inline struct db_param db_int2(int v) { return (struct db_param){DB_PARAM_INT2, v, NULL}; }
/* bigint; 0 is NULL */
static inline struct db_param db_id(int64_t id) { return (struct db_param){DB_PARAM_ID, id, NULL}; }
static inline struct db_param db_bytes(const void *p, size_t n) { return (struct db_param){DB_PARAM_BYTES, (int64_t)n, p}; }
/* smallint[] of partitions, and integer[] of node IDs */
static inline struct db_param db_int2s(const uint16_t *v, size_t n) { return (struct db_param){DB_PARAM_INT2S, (int64_t)n, v}; }
static inline struct db_param db_int4s(const uint16_t *v, size_t n) { return (struct db_param){DB_PARAM_INT4S, (int64_t)n, v}; }
static inline struct db_param db_int8s(const int64_t *v, size_t n) { return (struct db_param){DB_PARAM_INT8S, (int64_t)n, v}; }
static inline struct db_param db_texts(const char *const *v, size_t n) { return (struct db_param){DB_PARAM_TEXTS, (int64_t)n, v}; }

/* The rest implements DB_READ and DB_WRITE. */
static inline struct db_param db_of_bool(bool v) { return (struct db_param){DB_PARAM_BOOL, v, NULL}; }
static inline struct db_param db_of_int4(int32_t v) { return (struct db_param){DB_PARAM_INT4, v, NULL}; }
static inline struct db_param db_of_int8(int64_t v) { return (struct db_param){DB_PARAM_INT8, v, NULL}; }
static inline struct db_param db_of_text(const char *v) { return (struct db_param){DB_PARAM_TEXT, 0, v}; }
static inline struct db_param db_of_slice(struct slice v) { return db_bytes(v.data, v.len); }
static inline struct db_param db_of_digest(const struct digest *v) { return (struct db_param){DB_PARAM_DIGEST, 0, v}; }
static inline struct db_param db_of_actor(const struct actor *v) { return (struct db_param){DB_PARAM_ACTOR, 0, v}; }
static inline struct db_param db_of_array(struct pg_array *v) { return (struct db_param){DB_PARAM_ARRAY, 0, v}; }
static inline struct db_param db_of_json(const json_t *v) { return (struct db_param){DB_PARAM_JSON, 0, v}; }
static inline struct db_param db_of_param(struct db_param v) { return v; }

#define DB_PARAM(x) _Generic((x),                                           \
	bool: db_of_bool, int32_t: db_of_int4, int64_t: db_of_int8,         \
	char *: db_of_text, const char *: db_of_text,                       \
	struct digest *: db_of_digest, const struct digest *: db_of_digest, \
	struct actor *: db_of_actor, const struct actor *: db_of_actor,     \
	json_t *: db_of_json, const json_t *: db_of_json,                   \
	struct slice: db_of_slice, struct pg_array *: db_of_array, struct db_param: db_of_param)(x)

#define DB_MAP_1(x)       DB_PARAM(x)
#define DB_MAP_2(x, ...)  DB_PARAM(x), DB_MAP_1(__VA_ARGS__)
#define DB_MAP_3(x, ...)  DB_PARAM(x), DB_MAP_2(__VA_ARGS__)
#define DB_MAP_4(x, ...)  DB_PARAM(x), DB_MAP_3(__VA_ARGS__)
#define DB_MAP_5(x, ...)  DB_PARAM(x), DB_MAP_4(__VA_ARGS__)
#define DB_MAP_6(x, ...)  DB_PARAM(x), DB_MAP_5(__VA_ARGS__)
#define DB_MAP_7(x, ...)  DB_PARAM(x), DB_MAP_6(__VA_ARGS__)
#define DB_MAP_8(x, ...)  DB_PARAM(x), DB_MAP_7(__VA_ARGS__)
#define DB_MAP_9(x, ...)  DB_PARAM(x), DB_MAP_8(__VA_ARGS__)
#define DB_MAP_10(x, ...) DB_PARAM(x), DB_MAP_9(__VA_ARGS__)
#define DB_MAP_11(x, ...) DB_PARAM(x), DB_MAP_10(__VA_ARGS__)
#define DB_MAP_12(x, ...) DB_PARAM(x), DB_MAP_11(__VA_ARGS__)
#define DB_MAP_13(x, ...) DB_PARAM(x), DB_MAP_12(__VA_ARGS__)
#define DB_MAP_14(x, ...) DB_PARAM(x), DB_MAP_13(__VA_ARGS__)
#define DB_MAP_15(x, ...) DB_PARAM(x), DB_MAP_14(__VA_ARGS__)
#define DB_MAP_16(x, ...) DB_PARAM(x), DB_MAP_15(__VA_ARGS__)
#define DB_17TH(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, ...) q
#define DB_COUNT(...) DB_17TH(__VA_ARGS__, 16, 15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0)
#define DB_QUERY(effect, ...) DB_QUERY_EXPAND(effect, false, DB_COUNT(__VA_ARGS__), __VA_ARGS__)
#define DB_QUERY_EXPAND(...)  DB_QUERY_N(__VA_ARGS__)
#define DB_QUERY_N(effect, idempotent, n, ...) \
	(&(const struct db_query){effect, idempotent, n, (const struct db_param[]){DB_MAP_##n(__VA_ARGS__)}})
/* clang-format on */
