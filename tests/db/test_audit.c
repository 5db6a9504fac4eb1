/* The audit log: pages, conditions, and what a page costs however long the log is. */
#include <string.h>

#include "metadb/accounts/audit_log.h"
#include "metadb/cluster/collect.h"
#include "metadb/core/pg_tx.h"
#include "tests/db/harness.h"

#define JAN_1 1767225600 /* 2026-01-01T00:00:00Z */
#define DAY   86400

static int64_t ada, acme, app;

/*
 * 300,000 rows, one a minute since January: in one organization, nearly all of them pushes into
 * one package. Every thousandth is ada's change of a repository, every ten-thousandth somebody
 * else's elsewhere.
 */
H_TEST(makes_a_long_log)
{
	struct arena *a = arena_new();
	struct account org;

	ada = await_h_user("ada");
	assert_int_equal(await_organization_create(h_db, a, NULL, "acme", "Acme", "ada", &org),
			 0);
	acme = org.id;
	await_h_sql("DELETE FROM audit");
	app = await_h_int(
		"INSERT INTO package (namespace_id, name, publisher_id) "
		"SELECT id, 'app', id FROM account WHERE login = 'acme' RETURNING id");
	await_h_sql(
		"INSERT INTO audit (at, action, actor_id, token_id, namespace_id, package_id, "
		"detail) "
		"SELECT to_timestamp(1767225600 + i * 60), "
		"CASE WHEN i % 1000 = 0 THEN 'repo.update' WHEN i % 1000 = 500 "
		"THEN 'package.link' ELSE 'manifest.push' END, "
		"CASE WHEN i % 1000 = 0 THEN u.id ELSE 1000000 END, "
		"CASE WHEN i % 1000 = 0 THEN 7 END, "
		"CASE WHEN i % 10000 = 7 THEN u.id ELSE o.id END, "
		"CASE WHEN i % 1000 <> 0 AND i % 10000 <> 7 THEN p.id END, "
		"jsonb_build_object('n', i, 'repository', CASE WHEN i % 1000 = 0 THEN i / "
		"1000 END) FROM generate_series(0, 299999) i, account u, account o, package p "
		"WHERE u.login = 'ada' AND o.login = 'acme' AND p.name = 'app'");
	arena_free(a);
}

/* The page's n, with how it goes on: "3 2 1 …" */
static const char *await_page(struct arena *a, struct audit_query q, int64_t *go_on)
{
	struct audit_list l;
	const char *out = "";

	if (q.count == 0)
		q.count = 3;
	if (q.bytes == 0)
		q.bytes = 1000000;
	assert_int_equal(await_audit_list(h_db, a, &q, &l), 0);
	for (size_t i = 0; i < json_array_size(l.rows); i++) {
		const json_t *n = json_object_get(
			json_object_get(json_array_get(l.rows, i), "data"), "n");

		assert_non_null(n);
		out = arena_printf(a, "%s%s%lld", out, i > 0 ? " " : "", json_integer_value(n));
	}
	*go_on = l.go_on;
	return l.go_on != 0 ? arena_printf(a, "%s …", out) : out;
}

static void await_page_is(const char *wanted, struct audit_query q)
{
	struct arena *a = arena_new();
	int64_t go_on;

	assert_string_equal(await_page(a, q, &go_on), wanted);
	arena_free(a);
}

H_TEST(each_condition_and_both_orders)
{
	await_page_is("299999 299998 299997 …", (struct audit_query){.namespace_id = acme});
	await_page_is("0 1 2 …", (struct audit_query){.ascending = true});
	await_page_is("7 10007 20007 …",
		      (struct audit_query){.namespace_id = ada, .ascending = true});
	await_page_is("299000 298000 297000 …", (struct audit_query){.actor_id = ada});
	await_page_is("1 2 3 …", (struct audit_query){.package_id = app, .ascending = true});
	await_page_is("299500 298500 297500 …",
		      (struct audit_query){.namespace_id = acme, .action = "package.link"});
	await_page_is("299000 298000 297000 …", (struct audit_query){.action = "repo."});
	await_page_is("299999 299998 299997 …", (struct audit_query){.action = "manifest."});
	await_page_is("17000", (struct audit_query){.namespace_id = acme,
						    .actor_id = ada,
						    .action = "repo.update",
						    .repository_id = 17});
	await_page_is("", (struct audit_query){.namespace_id = acme, .action = "team."});
	await_page_is("", (struct audit_query){.namespace_id = AUDIT_NOTHING});
	await_page_is("", (struct audit_query){.namespace_id = ada,
					       .package_id = app,
					       .action = "repo.update",
					       .since = JAN_1 + 1,
					       .until = JAN_1 + DAY});
}

H_TEST(times_are_exact)
{
	struct audit_query q = {.since = JAN_1 + 100 * DAY,
				.until = JAN_1 + 100 * DAY + 121,
				.ascending = true};

	await_page_is("144000 144001 144002", q);
	q.ascending = false;
	await_page_is("144002 144001 144000", q);
	q.until--; /* the minute itself is not among them */
	await_page_is("144001 144000", q);
	await_page_is("", (struct audit_query){.until = JAN_1});
	await_page_is("", (struct audit_query){.since = JAN_1 + 1000 * DAY});
	await_page_is("0 1 2 …", (struct audit_query){.since = JAN_1 - DAY, .ascending = true});
	await_page_is("85000 86000 87000 …", (struct audit_query){.namespace_id = acme,
								  .action = "repo.update",
								  .since = JAN_1 + 59 * DAY,
								  .ascending = true,
								  .until = JAN_1 + 100 * DAY});
}

/* All pages together have every row that is looked for once. */
static int64_t await_walk(struct audit_query q, int *pages)
{
	struct arena *a = arena_new();
	struct audit_list l;
	int64_t found = 0, last = 0;

	q.count = 100;
	q.bytes = 1000000;
	for (*pages = 0; *pages == 0 || l.go_on != 0; ++*pages) {
		assert_int_equal(await_audit_list(h_db, a, &q, &l), 0);
		for (size_t i = 0; i < json_array_size(l.rows); i++) {
			int64_t id = audit_id(json_array_get(l.rows, i));

			assert_true(found == 0 || (q.ascending ? id > last : id < last));
			last = id;
			found++;
		}
		q.past = l.go_on;
	}
	arena_free(a);
	return found;
}

H_TEST(pages_follow_each_other_without_gaps)
{
	int pages;

	assert_int_equal(await_walk((struct audit_query){.namespace_id = ada}, &pages), 30);
	assert_int_equal(pages, 1);
	assert_int_equal(
		await_walk((struct audit_query){.namespace_id = acme, .actor_id = ada}, &pages),
		300);
	assert_true(pages >= 30); /* 10,000 rows each, of which ten are hers */
	assert_int_equal(await_walk((struct audit_query){.namespace_id = acme,
							 .action = "package.link",
							 .ascending = true},
				    &pages),
			 300);
	assert_true(pages <= 4); /* pushes are not looked at */
	assert_int_equal(
		await_walk((struct audit_query){.package_id = app,
						.since = JAN_1 + 200 * DAY,
						.ascending = true},
			   &pages),
		await_h_int("SELECT count(*) FROM audit WHERE package_id IS NOT NULL AND "
			    "at >= to_timestamp(1767225600 + 200 * 86400)"));
}

H_TEST(a_page_ends_where_its_room_does)
{
	await_page_is("0 …", (struct audit_query){.ascending = true, .bytes = 1, .count = 50});
}

/* Whatever is asked for; three times, so that kept plans are among them. */
H_TEST(a_page_costs_a_page)
{
	static const struct {
		const char *query;
		int rows;
		int64_t most;
	} cases[] = {
		{"NULL, ids.app, NULL, NULL, NULL, NULL, NULL, NULL, false, 'v1', NULL", 1,
		 20700},
		{"ids.acme, NULL, ids.ada, NULL, NULL, NULL, NULL, NULL, false, NULL, '{7}'",
		 101, 1500},
		{"ids.acme, NULL, NULL, NULL, NULL, NULL, NULL, NULL, false, NULL, NULL", 101,
		 20700},
		{"NULL, NULL, NULL, NULL, NULL, NULL, NULL, 150000, true, NULL, NULL", 101,
		 20700},
		{"NULL, NULL, ids.ada, NULL, NULL, NULL, NULL, NULL, false, NULL, NULL", 101,
		 1500},
		{"NULL, ids.app, NULL, NULL, NULL, NULL, NULL, 100000, true, NULL, NULL", 101,
		 20700},
		{"ids.acme, NULL, NULL, NULL, 'package.', NULL, NULL, NULL, false, NULL, NULL",
		 101, 2000},
		{"NULL, NULL, NULL, NULL, 'package.', NULL, NULL, NULL, true, NULL, NULL", 101,
		 2000},
		{"ids.acme, NULL, NULL, 17, NULL, NULL, NULL, NULL, true, NULL, NULL", 1,
		 20100},
		{"ids.acme, NULL, NULL, NULL, NULL, '2026-05-01', '2026-05-02', NULL, true, "
		 "NULL, NULL",
		 101, 4000},
		{"NULL, NULL, NULL, NULL, 'team.', NULL, NULL, NULL, false, NULL, NULL", 1,
		 2500},
	};
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	const char *sql;

	assert_int_equal(await_pg_begin(tx), 0);
	for (size_t i = 0; i < 3 * countof(cases); i++) {
		const char *text = cases[i / 3].query;

		sql = arena_printf(
			a,
			"WITH ids AS (SELECT "
			"(SELECT id FROM account WHERE login = 'ada') AS ada, "
			"(SELECT id FROM account WHERE login = 'acme') AS acme, "
			"(SELECT p.id FROM package p JOIN account n ON n.id = p.namespace_id "
			"WHERE p.name = 'app' AND n.login = 'acme') AS app) "
			"SELECT p.* FROM ids, audit_search(ROW(%s)::audit_wish, "
			"'{}', 100, 1000000, 10000) p",
			text);
		await_h_cheap(tx, sql, cases[i / 3].rows, cases[i / 3].most);
	}
	assert_int_equal(await_pg_commit(tx), 0);
	arena_free(a);
}

/* A tag in a push, in its own deletion and in that of its version. */
H_TEST(tags_and_tokens_are_found)
{
	static const int64_t seven[] = {7, 8};
	struct audit_query q = {.namespace_id = acme, .token = seven, .tokens = 2};
	struct arena *a = arena_new();
	struct audit_list l;

	await_page_is("299000 298000 297000 …", q);
	q.actor_id = ada;
	await_page_is("299000 298000 297000 …", q);
	await_h_sql("INSERT INTO audit (action, namespace_id, detail) SELECT x.action, a.id, "
		    "x.detail::jsonb FROM account a, (VALUES "
		    "('manifest.delete', '{\"n\": 1, \"tags\": [\"v1\", \"v2\"]}'), "
		    "('tag.delete', '{\"n\": 2, \"tag\": \"v1\"}'), "
		    "('tag.delete', '{\"n\": 3, \"tag\": \"v1.1\"}')) x(action, detail) "
		    "WHERE a.login = 'acme'");
	await_page_is("2 1 …", (struct audit_query){.namespace_id = acme, .tag = "v1"});
	await_h_sql("DELETE FROM audit WHERE detail ? 'tag' OR detail ? 'tags'");
	/* What was done with a token is found when its row is gone. */
	await_h_sql("SELECT token_record(NULL, NULL, '{\"n\": 1, \"token\": 7, "
		    "\"account\": 1, \"token_last_eight\": \"abcdefgh\", "
		    "\"claims\": {\"run_id\": \"1\"}}')");
	q = (struct audit_query){.count = 1, .bytes = 1000000};
	assert_int_equal(await_audit_token(h_db, a, "abcdefgh", NULL, &q), 0);
	assert_int_equal(q.tokens, 1);
	assert_int_equal(q.token[0], 7);
	assert_int_equal(q.actor_id, 1);
	q = (struct audit_query){.count = 1, .bytes = 1000000, .token = seven, .tokens = 2};
	assert_int_equal(await_audit_list(h_db, a, &q, &l), 0);
	assert_string_equal(row_text(json_array_get(l.rows, 0), "token_last_eight"),
			    "abcdefgh");
	assert_true(json_equal(json_object_get(json_array_get(l.rows, 0), "workflow"),
			       h_json("[n{ss}]", "run_id", "1")));
	assert_int_equal(await_audit_token(h_db, a, "nonesuch", NULL, &q), 0);
	assert_int_equal(q.token[0], AUDIT_NOTHING);
	await_h_sql("DELETE FROM audit WHERE action = 'token.create'");
	arena_free(a);
}

H_TEST(names_of_what_is_gone_are_found)
{
	struct arena *a = arena_new();
	int64_t package, repository, id;

	await_h_sql(
		"INSERT INTO repository (owner_id, name, deleted_at) SELECT id, 'Old', now() "
		"FROM account WHERE login = 'acme'");
	await_h_sql("UPDATE package SET deleted_at = now() WHERE name = 'app'");
	assert_int_equal(await_audit_names(h_db, a, acme, "app", "OLD", &package, &repository),
			 0);
	assert_int_equal(package, app);
	assert_true(repository > 0);
	assert_int_equal(await_audit_names(h_db, a, acme, "none", NULL, &package, &repository),
			 0);
	assert_int_equal(package, AUDIT_NOTHING);
	assert_int_equal(repository, 0);
	assert_int_equal(await_audit_login(h_db, "ada", &id), 0);
	assert_int_equal(id, ada);
	assert_int_equal(await_audit_login(h_db, "nobody", &id), 0);
	assert_int_equal(id, AUDIT_NOTHING);
	arena_free(a);
}

/* In batches from the beginning, with what says where a token was made. */
H_TEST(what_is_too_old_goes)
{
	int64_t past = 0;

	await_h_sql("TRUNCATE audit, token_made");
	await_h_sql("INSERT INTO audit (at, action, detail) SELECT "
		    "now() - i * interval '1 hour' + interval '30 minutes', 'token.create', "
		    "jsonb_build_object('token', i) FROM generate_series(600, 1, -1) i");
	await_h_sql(
		"INSERT INTO token_made SELECT (detail ->> 'token')::bigint, id FROM audit");
	await_h_sql("UPDATE cluster SET behind = true"); /* not the adopted server */
	assert_int_equal(await_audit_expire(h_db, 10, &past), 0);
	await_h_sql("UPDATE cluster SET behind = false");
	assert_int_equal(await_audit_expire(h_db, 10, &past), COLLECT_BATCH);
	assert_int_equal(await_audit_expire(h_db, 10, &past), 360 - COLLECT_BATCH);
	past = 0;
	assert_int_equal(await_audit_expire(h_db, 10, &past), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM audit WHERE "
				     "at > now() - interval '10 days'"),
			 240);
	assert_int_equal(await_h_int("SELECT count(*) FROM audit JOIN token_made "
				     "ON audit_id = id"),
			 240);
	assert_int_equal(await_h_int("SELECT count(*) FROM token_made"), 240);
}

H_TEST(ids_are_not_reused_after_a_restore)
{
	int64_t seen;

	await_h_sql("TRUNCATE audit RESTART IDENTITY");
	await_h_sql("UPDATE cluster SET behind = true");
	assert_int_equal(await_cluster_adopt(h_db), 1);
	seen = await_h_int("SELECT max(id) FROM audit");
	await_h_sql("TRUNCATE audit RESTART IDENTITY"); /* the same backup again */
	await_h_sql("UPDATE cluster SET behind = true");
	assert_int_equal(await_cluster_adopt(h_db), 1);
	assert_true(await_h_int("SELECT max(id) FROM audit") > seen);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(makes_a_long_log),
		cmocka_unit_test(each_condition_and_both_orders),
		cmocka_unit_test(times_are_exact),
		cmocka_unit_test(pages_follow_each_other_without_gaps),
		cmocka_unit_test(a_page_ends_where_its_room_does),
		cmocka_unit_test(a_page_costs_a_page),
		cmocka_unit_test(tags_and_tokens_are_found),
		cmocka_unit_test(names_of_what_is_gone_are_found),
		cmocka_unit_test(what_is_too_old_goes),
		cmocka_unit_test(ids_are_not_reused_after_a_restore),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
