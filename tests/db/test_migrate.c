/* Migrations: from nothing, again, and by several programs at once. */
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "metadb/migrate/migrate.h"
#include "metadb/migrate/schema.h"
#include "tests/db/harness.h"

static void several_at_once(void **)
{
	pid_t child[4];

	for (int i = 0; i < 4; i++) {
		child[i] = fork();
		assert_true(child[i] >= 0);
		if (child[i] == 0)
			_exit(schema_migrate(h_url, "", 0) == 0 ? 0 : 1);
	}
	for (int i = 0; i < 4; i++) {
		int status;

		assert_int_equal(waitpid(child[i], &status, 0), child[i]);
		assert_int_equal(status, 0);
	}
}

static void again_is_nothing(void **)
{
	assert_int_equal(schema_migrate(h_url, "", 0), 0);
}

static void no_server_is_said(void **)
{
	assert_int_equal(schema_migrate("postgresql:///x?host=/nonexistent", "", 0),
			 ERR_UNAVAILABLE);
}

/* The path is there a moment later, as a server that starts beside the migration. */
static void a_server_that_comes_later_is_waited_for(void **)
{
	const char *host = strstr(h_url, "host=") + strlen("host=");
	size_t len = strcspn(host, "&");
	char place[] = "/tmp/packhouse-migrate-XXXXXX";
	char *real = xasprintf("%.*s", (int)len, host);
	char *later = xasprintf("%s/later", mkdtemp(place));
	char *url = xasprintf("%.*s%s%s", (int)(host - h_url), h_url, later, host + len);
	pid_t child;

	assert_int_equal(schema_wait(url, "", 0), ERR_UNAVAILABLE);
	child = fork();
	if (child == 0) {
		usleep(100000);
		_exit(symlink(real, later) == 0 ? 0 : 1);
	}
	assert_int_equal(schema_wait(url, "", 120000), 0);
	assert_int_equal(waitpid(child, NULL, 0), child);
	unlink(later);
	rmdir(place);
	free(url);
	free(later);
	free(real);
}

/* The test server stands in for the standby. */
static int await_wait_after(const char *sql)
{
	await_h_sql(sql);
	return schema_wait("postgresql:///x?host=/nonexistent", h_url, 0);
}

H_TEST(only_a_current_standby_replaces_the_primary)
{
	assert_int_equal(schema_wait(h_url, h_url, 0), 0);
	assert_int_equal(await_wait_after("SELECT 1"), 1);
	assert_int_equal(
		await_wait_after(
			"UPDATE schema_version SET version = -261 WHERE version = 261"),
		ERR_UNAVAILABLE);
	assert_int_equal(await_wait_after("DELETE FROM schema_version WHERE version = -261"),
			 ERR_UNAVAILABLE);
	await_h_sql("INSERT INTO schema_version (version, name) VALUES (261, 'restored')");
	assert_int_equal(await_wait_after("UPDATE schema_state SET digest = 'other'"),
			 ERR_UNAVAILABLE);
	assert_int_equal(
		await_wait_after(
			"INSERT INTO schema_version (version, name) VALUES (9999, 'new')"),
		1);
}

static void check_versions(void *)
{
	int version = 0;

	assert_int_equal(await_schema_version(h_db, &version), 0);
	assert_int_equal(version, schema_version_needed());
	assert_int_equal(await_h_int("SELECT count(*) FROM schema_version"),
			 schema_changes_count);
	assert_int_equal(await_h_int("SELECT count(*) FROM cluster WHERE uuid IS NOT NULL "
				     "AND adopted_system <> 0 AND adopted_timeline >= 1"),
			 1);
}

static void each_ran_once(void **)
{
	struct metadb_options o = {.url = h_url,
				   .name = "test",
				   .connections = 1,
				   .timeout_ms = 120000,
				   .connect_timeout_ms = 60000};

	h_db = metadb_open(h_loop, &o);
	h_run(check_versions, NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(several_at_once),
		cmocka_unit_test(again_is_nothing),
		cmocka_unit_test(no_server_is_said),
		cmocka_unit_test(a_server_that_comes_later_is_waited_for),
		cmocka_unit_test(each_ran_once),
		cmocka_unit_test(only_a_current_standby_replaces_the_primary),
	};

	return cmocka_run_group_tests(tests, h_setup_empty, h_teardown);
}
