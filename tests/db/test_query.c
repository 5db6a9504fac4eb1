/* metadb/core/query.h: parameter binding, result shapes and errors of one-call queries. */
#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "tests/db/harness.h"

static void await_expect_text(const struct db_query *q, const char *expected)
{
	struct arena *a = arena_new();
	const char *text = NULL;

	assert_int_equal(await_db_text(h_db, a, q, &text), 0);
	assert_string_equal(text, expected);
	arena_free(a);
}

/* The SQL type and the value that a parameter arrives with. The SQL comment makes each
 * statement's text distinct, because prepared statements keep their parameter types. */
#define DESCRIBE(x) DB_READ("SELECT format('%s %L', pg_typeof($1), $1) -- " #x, x)

H_TEST(c_type_selects_sql_type)
{
	struct arena *a = arena_new();
	const char *texts[] = {"a", NULL}, *no_text = NULL;
	const int64_t numbers[] = {1, INT64_MIN};
	struct slice bytes = {"\0\377", 2};
	char buffer[] = "it's";
	struct pg_array array;

	pg_array_init(&array, a, PG_INT4, 1);
	pg_array_int4(&array, 7);
	await_expect_text(DESCRIBE((bool)true), "boolean 't'");
	await_expect_text(DESCRIBE(db_int2(-2)), "smallint '-2'");
	await_expect_text(DESCRIBE(INT32_MIN), "integer '-2147483648'");
	await_expect_text(DESCRIBE(INT64_MAX), "bigint '9223372036854775807'");
	await_expect_text(DESCRIBE((int64_t)0), "bigint '0'");
	await_expect_text(DESCRIBE(db_id(0)), "bigint NULL");
	await_expect_text(DESCRIBE(db_id(5)), "bigint '5'");
	await_expect_text(DESCRIBE(buffer), "text 'it''s'");
	await_expect_text(DESCRIBE(no_text), "text NULL");
	await_expect_text(DESCRIBE(bytes), "bytea E'\\\\x00ff'");
	await_expect_text(DESCRIBE(db_bytes(NULL, 0)), "bytea E'\\\\x'");
	await_expect_text(DESCRIBE(&array), "integer[] '{7}'");
	await_expect_text(DESCRIBE(db_int8s(numbers, 2)),
			  "bigint[] '{1,-9223372036854775808}'");
	await_expect_text(DESCRIBE(db_texts(texts, 2)), "text[] '{a,NULL}'");
	arena_free(a);
}

H_TEST(actor_and_digest_bind_several_parameters)
{
	struct actor who = {.account_id = 3, .remote = "::1"};
	struct digest digest = h_digest("abc");

	await_expect_text(
		DB_READ("SELECT concat_ws(' ', " ACTOR_SQL ", digest_text($5, $6), $7)", &who,
			&digest, "last"),
		"(3,,test-rq,::1) sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb4"
		"10ff61f20015ad last");
}

H_TEST(twelve_arguments_are_bound_in_order_and_evaluated_once)
{
	int calls = 0;

	await_expect_text(
		DB_READ("SELECT concat($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)",
			++calls, 2, 3, 4, 5, 6, 7, 8, 9, "a", "b", "c"),
		"123456789abc");
	assert_int_equal(calls, 1);
}

struct note {
	int64_t id;
	const char *text;
};

static void read_note(void *out, struct pg_rows *r, int row)
{
	*(struct note *)out = (struct note){pg_int(r, row, 0), pg_text(r, row, 1)};
}

static struct note *await_notes_after(struct arena *a, int id, int *rc)
{
	return await_db_rows(h_db, a,
			     DB_READ("SELECT * FROM note WHERE id > $1 ORDER BY id", id),
			     read_note, sizeof(struct note), rc);
}

H_TEST(written_rows_are_read_in_every_shape)
{
	struct arena *a = arena_new();
	struct note one, *all;
	int64_t sum;
	int rc;

	await_h_sql("CREATE TABLE note (id bigint PRIMARY KEY, body text)");
	for (int64_t id = 1; id <= 2; id++)
		assert_int_equal(
			await_db_exec(h_db, DB_WRITE("INSERT INTO note VALUES ($1, $2)",
						     id << 32, id == 1 ? "one" : "two")),
			0);
	assert_int_equal(await_db_count(h_db, DB_READ("SELECT count(*) FROM note")), 2);
	assert_int_equal(await_db_bool(h_db, DB_READ("SELECT min(id) > 0 FROM note")), 1);
	assert_int_equal(await_db_bool(h_db, DB_READ("SELECT min(id) < 0 FROM note")), 0);
	assert_int_equal(
		await_db_int64(h_db, DB_READ("SELECT -sum(id)::bigint FROM note"), &sum), 0);
	assert_int_equal(sum, -(3LL << 32));
	rc = await_db_row(h_db, a, DB_READ("SELECT * FROM note ORDER BY id DESC"), read_note,
			  &one);
	assert_int_equal(rc, 0);
	all = await_notes_after(a, 0, &rc);
	assert_int_equal(rc, 2);
	await_notes_after(a, 0, &rc); /* earlier results stay valid */
	assert_string_equal(one.text, "two");
	assert_int_equal(all[0].id, 1LL << 32);
	assert_string_equal(all[0].text, "one");
	assert_string_equal(all[1].text, "two");
	assert_int_equal(await_db_exec(h_db, DB_WRITE("DELETE FROM note")), 0);
	await_notes_after(a, 0, &rc);
	assert_int_equal(rc, 0);
	rc = await_db_row(h_db, a, DB_READ("SELECT * FROM note"), read_note, &one);
	assert_int_equal(rc, ERR_NOT_FOUND);
	arena_free(a);
}

H_TEST(rows_are_read_as_json)
{
	struct arena *a = arena_new();
	json_t *changes = json_pack("{s:[i]}", "k", 1), *row;
	struct db_page page;
	char *text;
	int rc = await_db_page(
		h_db, a,
		DB_READ("SELECT -2::smallint AS i, 'x' AS t, NULL::text AS n, "
			"'2026-01-02 03:04:05.6+01'::timestamptz AS at, "
			"$1::jsonb AS b, '1e30'::jsonb AS j, ROW(true, NULL::int) AS r",
			changes),
		DB_READ("SELECT 7"), &page);

	assert_int_equal(rc, 0);
	assert_int_equal(page.total, 7);
	text = json_dumps(page.rows, JSON_COMPACT);
	assert_string_equal(text,
			    "[{\"i\":-2,\"t\":\"x\",\"n\":null,\"at\":\"2026-01-02T02:04:06Z\","
			    "\"b\":{\"k\":[1]},\"j\":null,\"r\":[true,null]}]");
	rc = await_db_object(h_db, a, DB_READ("SELECT 1 WHERE false"), &row);
	assert_int_equal(rc, ERR_NOT_FOUND);
	assert_int_equal(await_db_object(h_db, a, DB_READ("SELECT 1.5"), &row), ERR_PROTOCOL);
	assert_int_equal(await_db_object(h_db, a, DB_READ("SELECT ROW(1.5)"), &row),
			 ERR_PROTOCOL);
	free(text);
	json_decref(changes);
	arena_free(a);
}

H_TEST(unexpected_results_are_errors)
{
	static const int codes[] = {0, ERR_DENIED};
	struct arena *a = arena_new();
	int rc;

	assert_int_equal(await_db_count(h_db, DB_READ("SELECT NULL::int")), 0);
	assert_int_equal(await_db_count(h_db, DB_READ("SELECT 1 WHERE false")), ERR_NOT_FOUND);
	assert_int_equal(await_db_count(h_db, DB_READ("SELECT -1")), ERR_PROTOCOL);
	assert_int_equal(await_db_count(h_db, DB_READ("SELECT 2147483648")), ERR_PROTOCOL);
	assert_int_equal(await_db_bool(h_db, DB_READ("SELECT 1")), ERR_PROTOCOL);
	assert_int_equal(await_db_yes(h_db, DB_READ("SELECT true"), ERR_DENIED), 0);
	assert_int_equal(await_db_yes(h_db, DB_READ("SELECT false"), ERR_DENIED), ERR_DENIED);
	assert_int_equal(await_db_status(h_db, DB_READ("SELECT 1"), codes, 2), ERR_DENIED);
	assert_int_equal(await_db_status(h_db, DB_READ("SELECT 1"), NULL, 2), 1);
	assert_int_equal(await_db_status(h_db, DB_READ("SELECT 2"), codes, 2), ERR_PROTOCOL);
	await_db_rows(h_db, a, DB_READ("SELECT 1, 2"), read_note, sizeof(struct note), &rc);
	assert_int_equal(rc, ERR_PROTOCOL);
	rc = await_db_exec(h_db, DB_WRITE("DO $$ BEGIN RAISE SQLSTATE 'PH404'; END $$"));
	assert_int_equal(rc, ERR_NOT_FOUND);
	arena_free(a);
}

H_TEST(wrong_parameter_count_is_rejected_before_execution)
{
	struct arena *a = arena_new();
	int rc;

	await_h_sql("CREATE TABLE untouched (n int)");
	rc = await_db_exec(h_db, DB_WRITE("INSERT INTO untouched VALUES ($1)", 1, 2));
	assert_int_equal(rc, -EINVAL);
	assert_int_equal(await_h_int("SELECT count(*) FROM untouched"), 0);
	assert_null(await_db_rows(h_db, a, DB_READ("SELECT $2, $1", "one"), read_note,
				  sizeof(struct note), &rc));
	assert_int_equal(rc, -EINVAL);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(c_type_selects_sql_type),
		cmocka_unit_test(actor_and_digest_bind_several_parameters),
		cmocka_unit_test(twelve_arguments_are_bound_in_order_and_evaluated_once),
		cmocka_unit_test(written_rows_are_read_in_every_shape),
		cmocka_unit_test(rows_are_read_as_json),
		cmocka_unit_test(unexpected_results_are_errors),
		cmocka_unit_test(wrong_parameter_count_is_rejected_before_execution),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
