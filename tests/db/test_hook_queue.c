/* The webhook queue at scale: a backlog does not slow down other webhooks. */
#include "metadb/core/pg_tx.h"
#include "metadb/hooks/hooks.h"
#include "tests/db/harness.h"

#define OWNERS 30

static const char hook_columns[] =
	"INSERT INTO hook (account_id, url, secret, events, format, form, insecure, active, "
	"origin, since, rests_until)";

static int64_t await_claimed(struct pg_tx *tx)
{
	pg_tx_add(tx, "SELECT count(*) FROM hook WHERE claimed_until > now()");
	assert_int_equal(await_pg_tx(tx), 0);
	return pg_int(pg_tx_rows(tx, 0), 0, 0);
}

/* As await_h_hook_claim(), and no more rows are touched than `most`. */
static void await_cheap_claim(struct pg_tx *tx, int64_t most)
{
	int64_t before = await_claimed(tx), began;

	do {
		began = clock_now_ms();
		await_h_cheap(tx, "SELECT id FROM hook_claim_message(false, true)", 1, most);
	} while (await_claimed(tx) == before && clock_now_ms() - began >= H_CLAIM_MS);
	assert_int_equal(await_claimed(tx), before + 1);
}

/* Of 3,000 webhooks that have something to send, those that have waited longest lead to one
 * receiver. */
H_TEST(claim_cost_is_independent_of_the_backlog)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	for (int i = 0; i < OWNERS; i++)
		await_h_user(arena_printf(a, "owner%d", i));
	await_h_sql(arena_printf(
		a,
		"%s SELECT o.id, CASE WHEN n < 90 THEN 'https://busy.test/' ELSE "
		"'https://other' || o.id || '.test/' END, '', '{package}', 1, false, false, "
		"true, '', 0, '2020-01-01'::timestamptz + n * interval '1 day' "
		"FROM account o, generate_series(1, 100) n WHERE o.login LIKE 'owner%%'",
		hook_columns));
	await_h_sql("INSERT INTO hook_delivery (hook_id, event, payload) "
		    "SELECT h.id, 'package', '{}' FROM hook h");
	await_h_sql("INSERT INTO hook_told SELECT h.id FROM hook h LIMIT 100");
	await_h_sql("ANALYZE hook, hook_delivery");
	assert_int_equal(await_pg_begin(tx), 0);
	for (int i = 0; i < 10; i++)
		await_cheap_claim(tx, 1000);
	assert_int_equal(await_pg_commit(tx), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM hook WHERE claimed_until > now()"),
			 10);
	assert_int_equal(await_h_int("SELECT count(*) FROM hook WHERE claimed_until > now() "
				     "AND receiver = 'busy.test'"),
			 8);
	await_h_sql("DELETE FROM hook");
	arena_free(a);
}

/* A receiver was down, and has a large backlog. */
H_TEST(the_first_of_2000_messages_is_found_by_index)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	await_h_sql(arena_printf(a,
				 "%s SELECT id, 'https://a.test/', '', '{package}', 1, false, "
				 "false, true, '', 0, now() FROM account WHERE login = "
				 "'owner0'",
				 hook_columns));
	await_h_sql("INSERT INTO hook_delivery (hook_id, package_id, event, payload) "
		    "SELECT h.id, n % 2, 'package', '{}' FROM hook h, "
		    "generate_series(1, 2000) n");
	assert_int_equal(await_pg_begin(tx), 0);
	await_cheap_claim(tx, 100);
	assert_int_equal(await_pg_commit(tx), 0);
	await_h_sql("DELETE FROM hook");
	arena_free(a);
}

/* Its claim expires. */
H_TEST(deliveries_of_a_dead_keeper_are_taken_over)
{
	struct arena *a = arena_new();
	struct hook_message m;
	int64_t first;

	await_h_sql(arena_printf(a,
				 "%s SELECT id, 'https://a.test/', '', '{package}', 1, false, "
				 "false, true, '', 0, now() FROM account WHERE login = "
				 "'owner0'",
				 hook_columns));
	await_h_sql("INSERT INTO hook_delivery (hook_id, event, payload) "
		    "SELECT h.id, 'package', '{}' FROM hook h");
	await_h_sql("UPDATE bucket_state SET displaced = true"); /* a copy sends nothing */
	assert_int_equal(await_h_hook_claim(a, false, &m), 0);
	await_h_sql("UPDATE bucket_state SET displaced = false");
	assert_int_equal(await_h_hook_claim(a, false, &m), 1);
	first = m.id;
	assert_int_equal(await_h_hook_claim(a, false, &m), 0);
	await_h_sql("UPDATE hook SET claimed_until = claimed_until - interval '2 minutes', "
		    "look_at = look_at - interval '2 minutes'");
	assert_int_equal(await_h_hook_claim(a, false, &m), 1);
	assert_int_equal(m.id, first);
	await_h_sql("DELETE FROM hook");
	arena_free(a);
}

/* One owner changes 300 packages before another owner changes one. */
H_TEST(owners_are_served_round_robin)
{
	struct arena *a = arena_new();

	for (int i = 0; i < 2; i++) {
		int64_t owner = await_h_user(i == 0 ? "busy" : "lonely");
		int64_t package = await_h_blob(owner, "app", "blob");

		await_h_sql(arena_printf(a,
					 "%s VALUES (%lld, 'https://a.test/', '', "
					 "'{package_change}', 1, false, false, true, '', "
					 "(SELECT max(id) FROM audit), now())",
					 hook_columns, (long long)owner));
		await_h_sql(arena_printf(a,
					 "INSERT INTO audit (action, actor_id, namespace_id, "
					 "package_id) SELECT 'package.update', %lld, %lld, "
					 "%lld FROM generate_series(1, %d)",
					 (long long)owner, (long long)owner, (long long)package,
					 i == 0 ? 300 : 1));
	}
	for (int i = 0; i < 2; i++)
		while (await_hooks_read(h_db) == 1)
			;
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery"), 301);
	assert_in_range(await_h_int("SELECT count(*) FROM hook_delivery d WHERE d.id < "
				    "(SELECT l.id FROM hook_delivery l JOIN hook h ON h.id = "
				    "l.hook_id JOIN account o ON o.id = h.account_id "
				    "WHERE o.login = 'lonely')"),
			0, 20);
	arena_free(a);
}

/* Creating their messages once exceeded the statement timeout, which blocked all webhooks. */
H_TEST(a_version_with_thousands_of_tags_is_restored)
{
	struct arena *a = arena_new();
	int64_t owner = await_h_user("tagger");
	int64_t package = await_h_blob(owner, "app", "blob");

	await_h_sql("DELETE FROM hook");
	await_h_sql(arena_printf(a,
				 "%s VALUES (%lld, 'https://a.test/', '', '{package}', 1, "
				 "false, false, true, '', (SELECT max(id) FROM audit), now())",
				 hook_columns, (long long)owner));
	await_h_sql(arena_printf(a,
				 "INSERT INTO audit (action, actor_id, namespace_id, "
				 "package_id, detail) SELECT 'manifest.restore', %lld, %lld, "
				 "%lld, jsonb_build_object('digest', 'sha256:00', 'tags', "
				 "jsonb_agg(n::text)) FROM generate_series(1, 5000) n",
				 (long long)owner, (long long)owner, (long long)package));
	while (await_hooks_read(h_db) == 1)
		;
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery"), 100);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(claim_cost_is_independent_of_the_backlog),
		cmocka_unit_test(the_first_of_2000_messages_is_found_by_index),
		cmocka_unit_test(deliveries_of_a_dead_keeper_are_taken_over),
		cmocka_unit_test(owners_are_served_round_robin),
		cmocka_unit_test(a_version_with_thousands_of_tags_is_restored),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
