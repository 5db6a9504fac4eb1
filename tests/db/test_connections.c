/* Connection failures: unresponsive, moved and read-only servers, and a paused process. */
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/pg_tx.h"
#include "tests/db/harness.h"
#include "tests/db/tls_proxy.h"

#define SLOW "slow.packhouse.test"

/* To connect, where it is not what matters: a busy machine needs seconds. */
#define PATIENT_MS 60000

static char *folder; /* where the server's socket is */
static char *database;

static pthread_t main_thread;
static atomic_int lookups_here; /* of SLOW in the loop's own thread */
static atomic_int looking;	/* lookups of SLOW under way */
static atomic_bool held;	/* they run for a minute */

/* In the place of libc's: one name takes its time, and leads nowhere. */
int getaddrinfo(const char *restrict node, const char *restrict service,
		const struct addrinfo *restrict hints, struct addrinfo **restrict res)
{
	int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **);

	if (node != NULL && strcmp(node, SLOW) == 0) {
		lookups_here += pthread_equal(pthread_self(), main_thread) != 0;
		looking++;
		for (int i = 0; i < (held ? 6000 : 100); i++)
			usleep(10000);
		looking--;
		return EAI_AGAIN;
	}
	*(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
	return real(node, service, hints, res);
}

static int setup(void **state)
{
	const char *host;

	main_thread = pthread_self();
	if (h_setup(state) < 0)
		return -1;
	host = strstr(h_url, "host=") + 5;
	folder = xasprintf("%.*s", (int)strcspn(host, "&"), host);
	database = xasprintf("%.*s", (int)strcspn(h_url + strlen("postgresql:///"), "?"),
			     h_url + strlen("postgresql:///"));
	return 0;
}

static int teardown(void **state)
{
	free(folder);
	free(database);
	return h_teardown(state);
}

static bool pooled;

/* With these hosts and more of the URL; its text is kept by reference. */
static struct metadb *open_at(char **url, const char *hosts, const char *more,
			      int64_t connect_ms)
{
	struct metadb_options o = {
		.name = "connections",
		.pooled = pooled,
		.connections = 1,
		.timeout_ms = 20000,
		.connect_timeout_ms = connect_ms,
		.manifest_cache = 1024,
		.chunk_cache = 1024,
	};

	*url = xasprintf("host=%s dbname=%s user=packhouse %s", hosts, database, more);
	o.url = *url;
	return metadb_open(h_loop, &o);
}

static void close_at(struct metadb *db, char *url)
{
	metadb_close(db);
	free(url);
}

/* The first column of the statement as text, or its error. */
static int await_text(struct metadb *db, const char *sql, enum pg_effect effect, char text[100])
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, effect);
	int rc;

	pg_tx_add(tx, sql);
	rc = await_pg_tx(tx);
	if (rc == 0 && text != NULL)
		snprintf(text, 100, "%s", pg_text(pg_tx_rows(tx, 0), 0, 0));
	arena_free(a);
	return rc;
}

static void await_up(struct metadb *db)
{
	int64_t start = clock_now_ms();

	while (!metadb_up(db, NULL)) {
		assert_true(clock_now_ms() - start < H_WAIT_MS);
		assert_int_equal(await_sleep(10), 0);
	}
}

/* Counts the connections to a server that never responds. */
static int taken_by(int listener)
{
	int count = 0;

	for (int fd; (fd = accept(listener, NULL, NULL)) >= 0; count++)
		close(fd);
	return count;
}

/* The first server never responds. It is polled, while the next one is used. */
H_TEST(each_host_has_its_own_timeout)
{
	char *silent = xstrdup("/tmp/packhouse-silent-XXXXXX");
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
	struct metadb *db;
	char *hosts, *url;

	assert_non_null(mkdtemp(silent));
	snprintf(address.sun_path, sizeof(address.sun_path), "%s/.s.PGSQL.5432", silent);
	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 1000), 0);
	hosts = xasprintf("%s,%s", silent, folder);
	db = open_at(&url, hosts, "", 8000);
	await_up(db);
	assert_true(taken_by(fd) > 0);
	assert_int_equal(await_text(db, "SELECT 1", PG_READ, NULL), 0);
	assert_true(await_h_int("SELECT count(pg_terminate_backend(pid)) FROM "
				"pg_stat_activity WHERE application_name ~ '^connections '") >
		    0);
	while (metadb_up(db, NULL))
		assert_int_equal(await_sleep(1), 0);
	await_up(db);
	assert_int_equal(await_text(db, "SELECT 1", PG_READ, NULL), 0);
	close_at(db, url);
	close(fd);
	unlink(address.sun_path);
	rmdir(silent);
	free(silent);
	free(hosts);
}

H_TEST(slow_dns_does_not_block_the_event_loop)
{
	char *hosts = xasprintf("%s,%s", SLOW, folder), *url;
	struct metadb *db = open_at(&url, hosts, "", PATIENT_MS);

	while (looking == 0)
		assert_int_equal(await_sleep(1), 0);
	await_up(db);
	assert_int_equal(lookups_here, 0);
	close_at(db, url);
	free(hosts);
}

/* Or every command would fail that meets a slow name or a busy server. */
H_TEST(queries_wait_for_the_first_connection_attempt)
{
	char *hosts = xasprintf("%s,%s", SLOW, folder), *url;
	struct metadb *db = open_at(&url, hosts, "", PATIENT_MS);

	h_set("database.reconnect_timeout", "200ms");
	assert_int_equal(await_text(db, "SELECT 1", PG_READ, NULL), 0);
	h_reset_timeouts();
	close_at(db, url);
	free(hosts);
}

H_TEST(read_only_primary_is_used_if_no_server_is_writable)
{
	char *url, *hosts = xasprintf("%s,/nonexistent", folder);
	struct metadb *db = open_at(
		&url, hosts, "options='-c default_transaction_read_only=on'", PATIENT_MS);

	assert_int_equal(await_text(db, "SELECT 1", PG_READ, NULL), 0);
	assert_null(metadb_last_error(db));
	assert_int_equal(await_text(db, "DELETE FROM keeper", PG_WRITE, NULL), ERR_UNAVAILABLE);
	assert_non_null(strstr(metadb_last_error(db), "(SQLSTATE 25006)"));
	assert_int_equal(await_text(db, "SELECT 1", PG_READ, NULL), 0);
	close_at(db, url);
	free(hosts);
}

/* Closing does not wait for a DNS lookup. */
H_TEST(closing_does_not_wait_for_dns)
{
	char *url;
	struct metadb *db;

	while (looking > 0) /* for an earlier test */
		assert_int_equal(await_sleep(1), 0);
	held = true;
	db = open_at(&url, SLOW, "", PATIENT_MS);
	while (looking == 0)
		assert_int_equal(await_sleep(1), 0);
	close_at(db, url);
	assert_true(looking > 0);
	held = false;
}

H_TEST(options_of_the_url_are_kept)
{
	char *url, text[100];
	struct metadb *db = open_at(&url, folder,
				    "options='-c work_mem=7MB -c lock_timeout=7s'", PATIENT_MS);

	await_up(db);
	assert_int_equal(await_text(db, "SHOW work_mem", PG_READ, text), 0);
	assert_string_equal(text, "7MB");
	assert_int_equal(await_text(db, "SHOW lock_timeout", PG_READ, text), 0);
	assert_string_equal(text, "7s");
	assert_int_equal(await_text(db, "SHOW statement_timeout", PG_READ, text), 0);
	assert_string_equal(text, "17500ms");
	close_at(db, url);
}

/* A restored database has lost what was set for the role in it. */
H_TEST(planner_settings_are_set_per_connection)
{
	char *url, text[100];
	struct metadb *db;

	char *reset = xasprintf("ALTER ROLE CURRENT_USER IN DATABASE %s RESET ALL", database);

	await_h_sql(reset);
	free(reset);
	db = open_at(&url, folder, "", PATIENT_MS);
	await_up(db);
	assert_int_equal(
		await_text(db,
			   "SELECT concat_ws(' ', current_setting('enable_seqscan'), "
			   "current_setting('jit'), current_setting('plan_cache_mode'), "
			   "current_setting('synchronous_commit'))",
			   PG_READ, text),
		0);
	assert_string_equal(text, "off off force_generic_plan on");
	close_at(db, url);
}

H_TEST(isolation_level_is_set_per_connection)
{
	char *url, text[100],
		*alter = xasprintf("ALTER ROLE CURRENT_USER IN DATABASE %s "
				   "SET default_transaction_isolation = serializable",
				   database);
	struct metadb *db;

	await_h_sql(alter);
	free(alter);
	db = open_at(&url, folder, "", PATIENT_MS);
	assert_int_equal(await_text(db, "SHOW transaction_isolation", PG_READ, text), 0);
	assert_string_equal(text, "read committed");
	close_at(db, url);
}

H_TEST(settings_of_a_pooled_session_are_overridden)
{
	static const char *const left[] = {"SET search_path = ''",
					   "SET synchronous_commit = off",
					   "SET client_min_messages = error",
					   "SET default_transaction_isolation = serializable"};
	char *url, text[100];
	struct metadb *db;

	pooled = true;
	db = open_at(&url, folder, "", PATIENT_MS);
	pooled = false;
	for (size_t i = 0; i < countof(left); i++)
		assert_int_equal(await_text(db, left[i], PG_READ, NULL), 0);
	assert_int_equal(
		await_text(db,
			   "SELECT concat_ws(' ', current_setting('synchronous_commit'), "
			   "current_setting('client_min_messages'), "
			   "current_setting('transaction_isolation')) FROM cluster",
			   PG_READ, text),
		0);
	assert_string_equal(text, "on warning read committed");
	close_at(db, url);
}

H_TEST(unrelated_warning_does_not_make_a_commit_uncertain)
{
	await_h_sql("CREATE FUNCTION warn() RETURNS integer LANGUAGE plpgsql AS "
		    "'BEGIN RAISE WARNING ''the disk is warm''; RETURN 1; END'");
	assert_int_equal(await_text(h_db, "SELECT warn()::text", PG_WRITE, NULL), 0);
}

/* A pgbouncer takes no settings with the connection. */
H_TEST(server_times_out_first_behind_a_pooler)
{
	char *url, text[100];
	struct metadb *db;

	pooled = true;
	db = open_at(&url, folder, "", PATIENT_MS);
	pooled = false;
	await_up(db);
	assert_int_equal(await_text(db, "SHOW statement_timeout", PG_READ, text), 0);
	assert_string_equal(text, "17500ms");
	close_at(db, url);
}

/* The watchdog probes several times, and gets responses within the same millisecond. */
H_TEST(slow_statement_is_not_a_stall)
{
	char *url;
	struct metadb *db = open_at(&url, folder, "", PATIENT_MS);

	h_set("database.stall_timeout", "5s");
	await_up(db);
	assert_int_equal(await_text(db, "SELECT pg_sleep(8)::text", PG_READ, NULL), 0);
	assert_int_equal(pg_pool_reconnects(db->pool), 1);
	close_at(db, url);
	h_reset_timeouts();
}

/* Nor is one that runs while names are looked up. */
H_TEST(slow_dns_is_not_a_stall)
{
	char *url, *hosts = xasprintf(SLOW ",%s", folder);
	struct metadb *db = open_at(&url, hosts, "", PATIENT_MS);

	h_set("database.stall_timeout", "5s");
	await_up(db);
	assert_int_equal(await_text(db, "SELECT pg_sleep(3)::text", PG_WRITE, NULL), 0);
	assert_int_equal(pg_pool_reconnects(db->pool), 1);
	close_at(db, url);
	free(hosts);
	h_reset_timeouts();
}

static struct metadb *open_through_tls(char **url, int64_t connect_ms)
{
	static char more[60];
	char *path = xasprintf("%s/.s.PGSQL.5432", folder);

	if (more[0] == '\0')
		snprintf(more, sizeof(more), "port=%d sslmode=require", tls_proxy_start(path));
	free(path);
	return open_at(url, "127.0.0.1", more, connect_ms);
}

/* libpq reads part of a TLS record. OpenSSL buffers the rest, so the socket is not readable. */
H_TEST(the_rest_of_a_tls_record_is_read)
{
	char *url;
	struct metadb *db = open_through_tls(&url, PATIENT_MS);
	struct arena *a = arena_new();

	await_up(db);
	for (int i = 1; i <= 150; i++)
		assert_int_equal(await_text(db,
					    arena_printf(a,
							 "SELECT repeat('x', %d) FROM "
							 "generate_series(1, %d)",
							 3000 + 7 * i, i % 20 + 5),
					    PG_READ, NULL),
				 0);
	assert_int_equal(pg_pool_reconnects(db->pool), 1);
	close_at(db, url);
	arena_free(a);
}

/* Responses that arrived meanwhile are read before a stall is reported. */
H_TEST(paused_process_does_not_report_a_stall)
{
	char *url;
	struct metadb *db = open_through_tls(&url, 3000);
	int64_t start = clock_now_ms();

	/* In each step of connecting: longer than the time-out in all, but not four times as
	 * long, when it ends in any case. */
	while (!metadb_up(db, NULL)) {
		assert_true(clock_now_ms() - start < H_WAIT_MS);
		usleep(1100000);
		assert_int_equal(await_turn(), 0);
	}
	assert_int_equal(pg_pool_reconnects(db->pool),
			 1); /* it came, and was not lost before */
	close_at(db, url);
}

/* As of a server that was the primary when the connection was made. */
H_TEST(read_only_connection_is_replaced)
{
	char *url, *sql = xasprintf("ALTER DATABASE %s SET default_transaction_read_only = on",
				    database);
	char *reset =
		xasprintf("ALTER DATABASE %s RESET default_transaction_read_only", database);
	struct metadb *db;

	await_h_sql("CREATE TABLE changes (i integer)");
	await_h_sql(sql);
	db = open_at(&url, folder, "", PATIENT_MS);
	await_up(db);
	await_h_sql(reset);
	assert_int_equal(await_text(db, "SELECT 1", PG_READ, NULL), 0);
	assert_int_equal(await_text(db, "INSERT INTO changes VALUES (1)", PG_WRITE, NULL),
			 ERR_UNAVAILABLE);
	await_up(db);
	assert_int_equal(await_text(db, "INSERT INTO changes VALUES (2)", PG_WRITE, NULL), 0);
	close_at(db, url);
	free(sql);
	free(reset);
}

static void await_a_while(void *)
{
	assert_int_equal(await_text(h_db, "SELECT pg_sleep(0.3)::text", PG_READ, NULL), 0);
}

static const char connections[] = "SELECT count(*) FROM pg_stat_activity "
				  "WHERE datname = current_database()";

/* Afterwards none is still on its way. */
static void await_all_connected(void)
{
	struct arena *a = arena_new();
	struct pg_tx *tx[H_CONNECTIONS];

	for (int i = 0; i < H_CONNECTIONS; i++) {
		tx[i] = pg_tx_new(h_db, a, PG_WRITE);
		assert_int_equal(await_pg_begin(tx[i]), 0);
	}
	for (int i = 0; i < H_CONNECTIONS; i++)
		assert_int_equal(await_pg_commit(tx[i]), 0);
	arena_free(a);
}

H_TEST(idle_connections_are_closed)
{
	char nothing[4];
	int64_t start = clock_now_ms();
	uint64_t before;

	await_all_connected();
	before = pg_pool_reconnects(h_db->pool);
	pg_pool_close_spare(h_db->pool, 0);
	assert_true(await_h_int(connections) >= H_CONNECTIONS);
	pg_pool_close_spare(h_db->pool, H_WAIT_MS);
	while (await_h_int(connections) > 1) {
		assert_true(clock_now_ms() - start < H_WAIT_MS);
		assert_int_equal(await_sleep(10), 0);
	}
	/* It is the same server: what is known of it still holds. */
	assert_int_equal(pg_pool_reconnects(h_db->pool), before);
	await_h_all(await_a_while, nothing, 1, 4);
}

/* Four are opened at once. More follow when a job waits longer than most queries take. */
H_TEST(pool_grows_when_jobs_wait)
{
	char nothing[8];
	int64_t start = clock_now_ms();

	while (await_h_int(connections) < H_CONNECTIONS) {
		assert_true(clock_now_ms() - start < H_WAIT_MS);
		await_h_all(await_a_while, nothing, 1, sizeof(nothing));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_host_has_its_own_timeout),
		cmocka_unit_test(slow_dns_does_not_block_the_event_loop),
		cmocka_unit_test(queries_wait_for_the_first_connection_attempt),
		cmocka_unit_test(read_only_primary_is_used_if_no_server_is_writable),
		cmocka_unit_test(closing_does_not_wait_for_dns),
		cmocka_unit_test(options_of_the_url_are_kept),
		cmocka_unit_test(planner_settings_are_set_per_connection),
		cmocka_unit_test(isolation_level_is_set_per_connection),
		cmocka_unit_test(settings_of_a_pooled_session_are_overridden),
		cmocka_unit_test(unrelated_warning_does_not_make_a_commit_uncertain),
		cmocka_unit_test(server_times_out_first_behind_a_pooler),
		cmocka_unit_test(slow_statement_is_not_a_stall),
		cmocka_unit_test(slow_dns_is_not_a_stall),
		cmocka_unit_test(the_rest_of_a_tls_record_is_read),
		cmocka_unit_test(paused_process_does_not_report_a_stall),
		cmocka_unit_test(read_only_connection_is_replaced),
		cmocka_unit_test(idle_connections_are_closed),
		cmocka_unit_test(pool_grows_when_jobs_wait),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
