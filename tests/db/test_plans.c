/* Cached query plans stay efficient, even if they were created while a table was empty. */
#include <stdlib.h>
#include <string.h>

#include "metadb/core/pg_tx.h"
#include "metadb/registry/lookup.h"
#include "tests/db/harness.h"

static void await_statement(struct pg_tx *tx, const char *sql)
{
	pg_tx_add(tx, sql);
	assert_int_equal(await_pg_tx(tx), 0);
}

/* The plan that this connection has for it. */
static bool await_uses(struct pg_tx *tx, const char *sql, const char *index)
{
	struct pg_rows *r;
	bool found = false;

	await_statement(tx, sql);
	r = pg_tx_rows(tx, 0);
	for (int i = 0; i < pg_rows_count(r); i++)
		found = found || strstr(pg_text(r, i, 0), index) != NULL;
	return found;
}

/* The lookups of every pull. */
H_TEST(key_lookups_use_the_index_from_the_start)
{
	static const struct {
		enum content_kind content;
		const char *index, *types;
	} lookup[] = {
		{CONTENT_TAG, "manifest_pkey", "text, int8, text, int8, text, bool, int8"},
		{CONTENT_TAG, "manifest_pkey",
		 "text[], int8[], text[], int8[], text[], bool[], int8[]"},
		{CONTENT_BLOB, "package_blob_pkey",
		 "text, int8, text, int8, int2, bytea, bool"},
		{CONTENT_BLOB, "package_blob_pkey",
		 "text[], int8[], text[], int8[], int2[], bytea[], bool[]"},
	};
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_READ);

	assert_int_equal(await_pg_begin(tx), 0);
	for (size_t i = 0; i < countof(lookup); i++) {
		const struct lookup_statement *s =
			lookup_statement(h_db, PACKAGE_CACHED, lookup[i].content);
		const char *explain = arena_printf(
			a, "EXPLAIN EXECUTE p%zu(NULL, NULL, NULL, NULL, NULL, NULL, NULL)", i);

		await_statement(
			tx, arena_printf(a, "PREPARE p%zu(%s) AS %s", i, lookup[i].types,
					 strchr(lookup[i].types, '[') != NULL ? s->kind.sql
									      : s->single.sql));
		assert_true(await_uses(tx, explain, "subject = ANY"));
		assert_true(await_uses(tx, explain, "rights_change_pkey"));
		assert_true(await_uses(tx, explain, lookup[i].index));
	}
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
}

/* Pages that the statement looks at. */
static long await_pages(struct pg_tx *tx, const char *sql)
{
	struct pg_rows *r;

	await_statement(tx, sql);
	r = pg_tx_rows(tx, 0);
	for (int i = 0; i < pg_rows_count(r); i++) {
		const char *hit = strstr(pg_text(r, i, 0), "Buffers: shared hit=");

		if (hit != NULL)
			return strtol(strchr(hit, '=') + 1, NULL, 10);
	}
	fail_msg("PostgreSQL does not tell");
	return 0;
}

/* A push checks whether a layer exists. A miss used to read all links of the package. */
H_TEST(missing_blob_in_a_large_package_is_detected_cheaply)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	const char *ask = "EXPLAIN (ANALYZE, BUFFERS, TIMING off) "
			  "EXECUTE one_of_many(1, 1::smallint, '', true)";

	assert_int_equal(await_pg_begin(tx), 0);
	await_statement(tx, "INSERT INTO package_blob (package_id, algorithm, digest, "
			    "protect_until) SELECT 1, 1, sha256(n::text::bytea), now() "
			    "FROM generate_series(1, 20000) n");
	await_statement(
		tx,
		arena_printf(a, "PREPARE one_of_many(int8, int2, bytea, bool) AS %s",
			     lookup_statement(h_db, PACKAGE_KNOWN, CONTENT_BLOB)->single.sql));
	await_pages(tx, ask); /* the first one brings the pages */
	assert_in_range(await_pages(tx, ask), 1, 20);
	arena_free(a);
}

/* The work list is empty most of the time, and then has a row for each partition at once. Calls
 * everything that looks into it, in one session, whose plans stay. */
static const char functions[] =
	"CREATE FUNCTION use_list(count integer) RETURNS void LANGUAGE plpgsql AS $$ "
	"DECLARE parts smallint[] := ARRAY(SELECT generate_series(0, count - 1)::smallint); "
	"few smallint[] := parts[1:256]; many integer := cardinality(few); "
	"based bigint := (SELECT max(epoch) FROM cluster_map); "
	"a integer := (SELECT min(id) FROM node); b integer := (SELECT max(id) FROM node); "
	"BEGIN "
	"ASSERT moves_begin(based, parts, array_fill(a, ARRAY[count]), "
	"array_fill(b, ARRAY[count]), array_fill(0::smallint, ARRAY[count])); "
	"ASSERT (SELECT count(*) = many FROM partitions_claim(ARRAY[a], 256, '1 min', 7)); "
	"ASSERT keeper_beat(1, 'here', '1 min') = many; "
	"ASSERT NOT EXISTS (SELECT FROM degraded_claim(parts, ARRAY[a], 256, '1 min', 7)); "
	"ASSERT (SELECT part = count - 1 FROM "
	"degraded_claim(parts[count] || parts, ARRAY[b], 1, '1 min', 7)); "
	"UPDATE partition_owes SET tries = 1; "
	"PERFORM partitions_retry(); "
	"ASSERT NOT EXISTS (SELECT FROM partition_owes WHERE tries > 0); "
	"PERFORM partitions_settle(few, array_fill(0, ARRAY[many]), "
	"ARRAY(SELECT stamp FROM partition_owes "
	"WHERE part = ANY (few) ORDER BY part), "
	"array_fill(0::smallint, ARRAY[many])); "
	"PERFORM moves_tend('{}'); "
	"PERFORM rest_due(parts); "
	"PERFORM partitions_due_by_age('0 s', count); "
	"ASSERT node_resume(a, based + count, based, parts, parts); "
	"ASSERT (SELECT count(*) = many FROM moves_note(based, few, "
	"array_fill(b, ARRAY[many]), array_fill(0::bigint, ARRAY[many]), "
	"array_fill(true, ARRAY[many]))); "
	"UPDATE partition_move SET filled_at = now(); "
	"ASSERT moves_switch(based, 0, 3::smallint, '', parts, 'test', '0 s') > based; "
	"END $$";

/* Of rows that were read, not of time: a bad plan reads more than a hundred millions. */
#define MOST "2000000"

H_TEST(plans_from_an_empty_work_list_stay_efficient)
{
	await_h_sql(functions);
	await_h_sql("INSERT INTO node (uuid, name, zone, control, bulk, state) "
		    "SELECT gen_random_uuid(), 'storage-' || i, '', '', '', 1 "
		    "FROM generate_series(1, 2) i");
	await_h_sql("INSERT INTO cluster_map (epoch, replicas, parts, reason) "
		    "VALUES (1, 3, '', 'test')");
	await_h_sql("VACUUM partition_owes");
	await_h_sql("VACUUM partition_move");
	await_h_sql("DO $$ BEGIN "
		    "PERFORM use_list(1); "
		    "DELETE FROM partition_owes; "
		    "PERFORM use_list(16384); "
		    "ASSERT (SELECT sum(idx_tup_fetch + seq_tup_read) < " MOST
		    " FROM pg_stat_xact_user_tables WHERE relname LIKE 'partition_%'), "
		    "'too many rows were read'; END $$");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(key_lookups_use_the_index_from_the_start),
		cmocka_unit_test(missing_blob_in_a_large_package_is_detected_cheaply),
		cmocka_unit_test(plans_from_an_empty_work_list_stay_efficient),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
