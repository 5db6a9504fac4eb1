/* Migration from the released schema while other sessions use the database. */
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "metadb/accounts/audit_log.h"
#include "metadb/core/pg_tx.h"
#include "metadb/core/query.h"
#include "metadb/migrate/migrate.h"
#include "proto/async/loop.h"
#include "tests/db/harness.h"
#include "tests/db/released.h"

/* A backup that ends after others have read for some time; a script that waits for it while
 * they wait for the script would hold them up until they fail. */
#define BACKUP_MS 3500
#define OTHERS_WAIT                            \
	"&options=-c%20lock_timeout%3D200s%20" \
	"-c%20idle_in_transaction_session_timeout%3D0"

static struct arena *backup_memory;
static struct pg_tx *backup;

static void await_old_rows(void *)
{
	await_h_sql("SELECT account_create(NULL::actor, 1::smallint, 'old-root', '', '')");
	await_h_sql("SELECT account_create(ROW(a.id, NULL, NULL, NULL)::actor, 1::smallint, "
		    "'old-ada', 'Ada@acme.example', '') FROM account a");
	await_h_sql("INSERT INTO repository (owner_id, name, visibility) "
		    "SELECT id, 'web', 2 FROM account WHERE login = 'old-ada'");
	/* A workflow's token, whose row is gone, and what was done with it. */
	await_h_sql(
		"INSERT INTO audit (action, detail) SELECT 'token.create', "
		"jsonb_build_object('token', 7777777, 'repository', max(id)) FROM repository");
	await_h_sql("INSERT INTO audit (action, token_id) VALUES ('manifest.push', 7777777)");
}

/* Aliases in old-org. All but `renamed` lead out of it. */
static void await_old_aliases(void *)
{
	await_h_sql(
		"INSERT INTO account (kind, login) VALUES (2, 'old-org'), (1, 'old-owner'), "
		"(1, 'old-member'), (1, 'old-left')");
	await_h_sql("INSERT INTO membership (organization_id, account_id, role) "
		    "SELECT o.id, a.id, CASE a.login WHEN 'old-owner' THEN 2 ELSE 1 END "
		    "FROM account o, account a WHERE o.login = 'old-org' "
		    "AND a.login IN ('old-owner', 'old-member')");
	await_h_sql(
		"WITH c(name, home, actor, action) AS (VALUES "
		"('by-owner', 'old-ada', 'old-owner', 'package.transfer'), "
		"('by-member', 'old-ada', 'old-member', 'package.transfer'), "
		"('by-left', 'old-ada', 'old-left', 'package.transfer'), "
		"('unknown', 'old-ada', 'old-left', 'package.link'), "
		"('renamed', 'old-org', 'old-left', 'package.rename')), "
		"o AS (SELECT id FROM account WHERE login = 'old-org'), "
		"p AS (INSERT INTO package (namespace_id, name, publisher_id) "
		"SELECT h.id, c.name || '2', h.id FROM c JOIN account h ON h.login = c.home "
		"RETURNING id, left(name, -1) AS name), "
		"l AS (INSERT INTO package_alias SELECT o.id, p.name, p.id FROM o, p) "
		"INSERT INTO audit (action, actor_id, namespace_id, package_id, detail) "
		"SELECT c.action, a.id, o.id, p.id, jsonb_build_object('before', c.name) "
		"FROM o, c JOIN p USING (name) JOIN account a ON a.login = c.actor");
}

static void await_backup_begins(void *)
{
	backup_memory = arena_new();
	backup = pg_tx_new(h_db, backup_memory, PG_READ);
	assert_int_equal(await_pg_begin(backup), 0);
	pg_tx_add(backup,
		  "SELECT count(*) FROM (SELECT FROM account, manifest, audit LIMIT 1) s");
	assert_int_equal(await_pg_tx(backup), 0);
}

static void await_others_proceed(void *)
{
	int64_t end = clock_now_ms() + BACKUP_MS;

	while (clock_now_ms() < end) {
		assert_true(await_h_int("SELECT count(*) FROM account") > 2);
		assert_int_equal(await_sleep(20), 0);
	}
	assert_int_equal(await_pg_commit(backup), 0);
	arena_free(backup_memory);
}

/* An ALTER TABLE that waits for the backup would keep everybody from that table. */
static void waiting_migration_does_not_block_other_sessions(void **)
{
	static char url[512]; /* h_db reads it as long as it lives */
	struct metadb_options o = {.url = url,
				   .name = "test",
				   .connections = 2,
				   .timeout_ms = H_WAIT_MS,
				   .connect_timeout_ms = 60000};
	int status;
	pid_t child;

	released_load(h_url, "0.1.0");
	snprintf(url, sizeof(url), "%s%s", h_url, OTHERS_WAIT);
	h_db = metadb_open(h_loop, &o);
	h_run(await_old_rows, NULL);
	h_run(await_old_aliases, NULL);
	h_run(await_backup_begins, NULL);
	child = fork();
	assert_true(child >= 0);
	if (child == 0)
		_exit(schema_migrate(h_url, "", 0) == 0 ? 0 : 1);
	h_run(await_others_proceed, NULL);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

H_TEST(existing_rows_are_migrated)
{
	struct audit_query q = {.action = "manifest.push", .count = 1, .bytes = 1000};
	struct arena *a = arena_new();
	struct audit_list l;
	json_t *workflow;
	int version = 0;

	assert_int_equal(await_schema_version(h_db, &version), 0);
	assert_int_equal(version, schema_version_needed());
	assert_int_equal(await_audit_list(h_db, a, &q, &l), 0);
	workflow = json_object_get(json_array_get(l.rows, 0), "workflow");
	assert_string_equal(json_string_value(json_array_get(workflow, 0)), "old-ada/web");
	assert_int_equal(await_h_int("SELECT count(*) FROM account_address "
				     "WHERE email = 'ada@acme.example'"),
			 1);
	arena_free(a);
}

static void await_expect_aliases(const char *expected)
{
	struct arena *a = arena_new();
	const char *found;
	int rc = await_db_text(
		h_db, a,
		DB_READ("SELECT string_agg(l.name || ':' || coalesce(c.login, ''), ' ' "
			"ORDER BY l.name) FROM package_alias l "
			"JOIN account o ON o.id = l.namespace_id AND o.login = 'old-org' "
			"LEFT JOIN account c ON c.id = l.creator_id WHERE alias_active(l)"),
		&found);

	assert_int_equal(rc, 0);
	assert_string_equal(found, expected);
	arena_free(a);
}

H_TEST(old_aliases_resolve_until_their_creator_leaves)
{
	await_expect_aliases(
		"by-member:old-member by-owner:old-owner renamed:old-left unknown:");
	await_h_sql("DELETE FROM membership m USING account o "
		    "WHERE o.id = m.organization_id AND o.login = 'old-org'");
	await_expect_aliases("renamed:old-left unknown:");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(waiting_migration_does_not_block_other_sessions),
		cmocka_unit_test(existing_rows_are_migrated),
		cmocka_unit_test(old_aliases_resolve_until_their_creator_leaves),
	};

	return cmocka_run_group_tests(tests, h_setup_empty, h_teardown);
}
