/*
 * Steps of the clock. The server's clock cannot be changed here, so step() moves every stored
 * timestamp in the opposite direction.
 */
#include "tests/db/harness.h"

#define COLUMNS                                                                             \
	"SELECT table_name::text COLLATE \"C\" AS t, column_name::text COLLATE \"C\" AS c " \
	"FROM information_schema.columns "                                                  \
	"WHERE table_schema = current_schema() AND udt_name LIKE '%timestamp%'"
#define DECLARED   "SELECT table_name, column_name FROM time_columns()"

#define STEP(time) "PERFORM step('" time "');"
#define BEATS	   "PERFORM keeper_beat(1, '', '1 min') FROM generate_series(1, 30);"
/* Ordinary time, in which keepers run. */
#define PASS(time) STEP(time) "UPDATE clock SET seen_at = clock_timestamp();"
#define TOKEN(note, life)                                                             \
	"INSERT INTO token (account_id, kind, hash, hint, scopes, note, expires_at) " \
	"SELECT id, 1, sha256('" note "'), '', 1, '" note "', now() + '" life         \
	"' FROM account;"
#define DEAD_LAYER	 "INSERT INTO instance (dead_at) VALUES (now());"
#define CHECK(condition) "ASSERT " condition ", $m$" condition "$m$;"
#define VALID_IN(time, notes)                                                  \
	CHECK("ARRAY(SELECT note FROM token WHERE expires_at > now() + '" time \
	      "' ORDER BY id) = '{" notes "}'")
#define KEY(replace)                                                          \
	"PERFORM signing_key_create(repeat('0', 64), sha256(''), '30 days', " \
	"'10 min', " replace ");"

/* Runs PL/pgSQL statements, and rolls them back. */
static void await_script(const char *script)
{
	struct arena *a = arena_new();

	await_h_sql(arena_printf(a,
				 "DO $$ DECLARE names text; BEGIN "
				 "UPDATE clock SET seen_at = now(); %s RAISE SQLSTATE 'PH000'; "
				 "EXCEPTION WHEN SQLSTATE 'PH000' THEN END $$",
				 script));
	arena_free(a);
}

H_TEST(every_timestamp_column_declares_its_kind)
{
	await_script("SELECT string_agg(format('%s(%s)', t, c), ' ') INTO names "
		     "FROM (" COLUMNS " EXCEPT " DECLARED ") missing;"
		     "ASSERT names IS NULL, 'add ' || names || ' under the fitting kind in "
		     "metadb/schema/functions/operations/time_columns.sql';"
		     "SELECT string_agg(d::text, ' ') INTO names "
		     "FROM (" DECLARED " EXCEPT " COLUMNS ") d;"
		     "ASSERT names IS NULL, 'remove ' || names || ' from time_columns.sql';"
		     "FOR names IN SELECT statement FROM clock_repairs() LOOP EXECUTE names "
		     "USING now(), now(), interval '0', now(), now(), tid '(0,0)', tid '(0,0)',"
		     "now(); END LOOP;");
}

static void await_prepare(void *)
{
	await_h_user("ada");
	await_h_sql("DELETE FROM partition_check");
	await_h_sql("CREATE FUNCTION step(by interval) RETURNS void LANGUAGE plpgsql AS $$ "
		    "DECLARE r record; BEGIN FOR r IN " COLUMNS
		    " AND data_type <> 'ARRAY' LOOP EXECUTE "
		    "format('UPDATE %I SET %2$I = %2$I - $1 WHERE %2$I > ''1971-01-01''', "
		    "r.t, r.c) USING by; END LOOP; END $$");
}

/* clang-format off */
H_TEST(briefly_fast_clock_ends_nothing_and_extends_nothing)
{
	await_script(
		TOKEN("old", "30 days") KEY("false")
		"INSERT INTO instance (gen, dead_at) OVERRIDING SYSTEM VALUE "
		"VALUES (1, now()), (2, 'epoch');"
		STEP("365 days")
		"PERFORM tokens_expire(1, 0, 100);" KEY("false")
		CHECK("ARRAY(SELECT gen FROM purge_list('1 day', 10)) = '{2}'")
		CHECK("clock_check() > 0 AND clock_check() = 0 AND deletion_paused()")
		STEP("100 days") BEATS PASS("5 minutes") KEY("false")
		TOKEN("new", "2 days") TOKEN("spent", "-1 second")
		"UPDATE retention_place SET began_at = now();"
		STEP("-465 days") BEATS
		VALID_IN("1 day", "old,new") VALID_IN("3 days", "old")
		CHECK("(SELECT began_at <= clock_timestamp() FROM retention_place)")
		CHECK("(SELECT count(*) = 3 FROM signing_key "
		      "WHERE signs_from < now() + '1 hour' "
		      "AND expires_at BETWEEN now() + '59 days' AND now() + '61 days')")
		PASS("1 hour") CHECK("NOT deletion_paused()"));
}

H_TEST(expiry_from_a_correct_clock_is_kept)
{
	await_script(
		STEP("365 days") BEATS TOKEN("t", "-363 days") STEP("-365 days") BEATS
		VALID_IN("1 day", "t") VALID_IN("3 days", ""));
}

H_TEST(briefly_slow_clock_ends_nothing_and_revives_nothing)
{
	await_script(
		TOKEN("valid", "30 days") TOKEN("expired", "1 hour") PASS("1 day")
		"FOR boot IN 1 .. 2 LOOP "
		STEP("-900 days") BEATS VALID_IN("1 day", "valid")
		STEP("900 days") BEATS VALID_IN("28 days", "valid")
		"END LOOP;");
}

H_TEST(lifetimes_follow_a_step_back_that_lasts)
{
	await_script(
		TOKEN("t", "30 days") STEP("-365 days") BEATS PASS("25 hours") BEATS
		VALID_IN("28 days", "t") VALID_IN("30 days", ""));
}

H_TEST(replaced_signing_key_does_not_return)
{
	await_script(
		KEY("false") STEP("8 hours") BEATS KEY("true") STEP("-8 hours") BEATS
		CHECK("(SELECT count(*) = 1 FROM signing_key "
		      "WHERE expires_at > now() + '1h')"));
	await_script(
		KEY("false") STEP("8 hours") BEATS KEY("true") STEP("8 hours") BEATS
		STEP("-16 hours") BEATS
		CHECK("(SELECT count(*) = 1 FROM signing_key "
		      "WHERE expires_at > now() + '1h')"));
}

H_TEST(ordinary_interruptions_do_not_stop_deletion)
{
	await_script(
		PASS("0") STEP("-30 seconds") CHECK("clock_check() = 0")
		STEP("20 minutes") CHECK("clock_check() = 0 AND NOT deletion_paused()")
		"FOR night IN 1 .. 2 LOOP "
		STEP("16 hours") BEATS
		CHECK("(SELECT code = 'deletion_paused' FROM problems_of_clock())")
		PASS("8 hours")
		"END LOOP;"
		CHECK("NOT deletion_paused()"));
}

H_TEST(small_correction_does_not_end_the_pause_after_a_shutdown)
{
	await_script(
		STEP("60 days") BEATS STEP("-8 hours") BEATS
		PASS("6 days") CHECK("deletion_paused()")
		PASS("2 days") CHECK("NOT deletion_paused()"));
}

H_TEST(correction_that_overshoots_ends_nothing_and_revives_nothing)
{
	await_script(
		TOKEN("valid", "30 days") TOKEN("expired", "-1 minute") DEAD_LAYER
		STEP("365 days") BEATS STEP("-365 days -2 hours") BEATS PASS("0")
		VALID_IN("1 hour", "valid") VALID_IN("29 days", "valid")
		CHECK("(SELECT dead_at > now() - interval '1 hour' FROM instance)"));
}

H_TEST(correction_of_two_steps_keeps_the_deletion_delay)
{
	await_script(
		STEP("100 days") BEATS DEAD_LAYER STEP("100 days") BEATS STEP("-200 days") BEATS
		CHECK("(SELECT abs(extract(epoch FROM dead_at - now())) < 3600 FROM instance)"));
}

H_TEST(second_step_back_keeps_the_tokens_issued_since_the_first)
{
	await_script(
		TOKEN("old", "2 days") STEP("-365 days") BEATS TOKEN("new", "30 days")
		PASS("2 hours") STEP("-5 minutes") BEATS PASS("25 hours") BEATS
		VALID_IN("1 hour", "old,new") VALID_IN("2 days", "new"));
}

H_TEST(earlier_gap_does_not_make_a_slow_clock_credible)
{
#define SLOW_CLOCK(time)                                                       \
	PASS("40 days") TOKEN("valid", "9 days") TOKEN("expired", "-1 minute") \
	STEP("-" time) BEATS VALID_IN("1 hour", "valid")                       \
	STEP(time) BEATS VALID_IN("8 days", "valid")

	await_script(STEP("2 days") BEATS SLOW_CLOCK("41 days"));
	await_script(STEP("365 days") BEATS STEP("-365 days") BEATS SLOW_CLOCK("20 days"));
}

H_TEST(repair_of_a_large_table_ends)
{
	await_script(
		"INSERT INTO sign_in_try SELECT n, repeat('x', 1500), 1, now() + '1 day' "
		"FROM generate_series(1, 400) n;"
		STEP("-1 hour") BEATS
		CHECK("(SELECT min(until) > now() + '22 hours' "
		      "AND max(until) < now() + '24.5 hours' FROM sign_in_try)"));
}

H_TEST(paused_deletion_is_not_a_stalled_job)
{
	await_script(
		DEAD_LAYER STEP("60 days") BEATS
		CHECK("NOT EXISTS (SELECT FROM queue_heads('1 day') h WHERE h ~ 'gc')")
		PASS("8 days")
		CHECK("EXISTS (SELECT FROM queue_heads('1 day') h WHERE h ~ 'gc')"));
}
/* clang-format on */

static int setup(void **state)
{
	int rc = h_setup(state);

	if (rc == 0)
		h_run(await_prepare, NULL);
	return rc;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_timestamp_column_declares_its_kind),
		cmocka_unit_test(briefly_fast_clock_ends_nothing_and_extends_nothing),
		cmocka_unit_test(briefly_slow_clock_ends_nothing_and_revives_nothing),
		cmocka_unit_test(expiry_from_a_correct_clock_is_kept),
		cmocka_unit_test(lifetimes_follow_a_step_back_that_lasts),
		cmocka_unit_test(replaced_signing_key_does_not_return),
		cmocka_unit_test(ordinary_interruptions_do_not_stop_deletion),
		cmocka_unit_test(small_correction_does_not_end_the_pause_after_a_shutdown),
		cmocka_unit_test(correction_that_overshoots_ends_nothing_and_revives_nothing),
		cmocka_unit_test(correction_of_two_steps_keeps_the_deletion_delay),
		cmocka_unit_test(second_step_back_keeps_the_tokens_issued_since_the_first),
		cmocka_unit_test(earlier_gap_does_not_make_a_slow_clock_credible),
		cmocka_unit_test(repair_of_a_large_table_ends),
		cmocka_unit_test(paused_deletion_is_not_a_stalled_job),
	};

	return cmocka_run_group_tests(tests, setup, h_teardown);
}
