/* See harness.h. Assertions run on task stacks: cmocka's longjmp is caught at the task's
 * bottom. */
#include "tests/db/harness.h"

#include <libpq-fe.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "metadb/accounts/repositories.h"
#include "metadb/core/pg_tx.h"
#include "metadb/hooks/hooks.h"
#include "metadb/migrate/migrate.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

struct loop *h_loop;
struct metadb *h_db;
const char *h_url;
static struct metadb_options options;
static char *address; /* h_url, and more */

/* postgresql://…/NAME?… with another NAME */
static char *url_with(const char *url, const char *name)
{
	const char *end = strchrnul(url, '?');
	const char *slash = end;

	while (slash > url && *slash != '/')
		slash--;
	return xasprintf("%.*s/%s%s", (int)(slash - url), url, name, end);
}

/* All rows of a table make its statistics, or plans would be others in one of many runs. And
 * nobody loses a transaction because this program had to wait for a processor. */
#define SETTINGS                                                \
	"&options=-c%20idle_in_transaction_session_timeout%3D0" \
	"%20-c%20default_statistics_target%3D1000"

void h_set(const char *key, const char *value)
{
	char why[256];

	if (settings_set(key, value, why, sizeof(why)) < 0)
		fail_msg("%s", why);
}

void h_reset_timeouts(void)
{
	h_set("database.stall_timeout", "10m");
	h_set("database.reconnect_timeout", "1m");
	h_set("keeper.heartbeat_timeout", "10m");
}

static void open_db(const char *url)
{
	h_reset_timeouts();
	free(address);
	address = xasprintf("%s%s", url, SETTINGS);
	options = (struct metadb_options){
		.url = address,
		.name = "test",
		.connections = H_CONNECTIONS,
		.timeout_ms = 600000,
		.connect_timeout_ms = 60000,
		.upload_life_ms = 86400000,
		.protection_ms = 86400000,
		.manifest_cache = 1024 * 1024,
		.chunk_cache = 1024 * 1024,
	};
	h_db = metadb_open(h_loop, &options);
}

/* Runs one statement on a connection of its own. Returns whether it succeeded. */
static bool __attribute__((format(printf, 2, 3)))
execute(const char *url, const char *format, ...)
{
	PGconn *conn = PQconnectdb(url);
	PGresult *result;
	char sql[256];
	va_list args;
	bool done;

	va_start(args, format);
	vsnprintf(sql, sizeof(sql), format, args);
	va_end(args);
	if (PQstatus(conn) != CONNECTION_OK)
		fatal("%s", PQerrorMessage(conn));
	result = PQexec(conn, sql);
	done = PQresultStatus(result) == PGRES_COMMAND_OK;
	if (!done)
		fprintf(stderr, "%s: %s", sql, PQerrorMessage(conn));
	PQclear(result);
	PQfinish(conn);
	return done;
}

static char database[64];

static bool create_database(const char *template)
{
	const char *url = getenv("PACKHOUSE_TEST_DATABASE_URL");

	if (url == NULL)
		fatal("no PACKHOUSE_TEST_DATABASE_URL: run it through tests/db/with_postgres");
	/* The databases remain until the server stops, and a long run reuses process IDs. */
	snprintf(database, sizeof(database), "packhouse_test_%d_%lld", (int)getpid(),
		 (long long)clock_now_us());
	if (!execute(url, "CREATE DATABASE %s TEMPLATE %s", database, template))
		return false;
	log_open("test", getenv("PACKHOUSE_TEST_LOG") == NULL ? LOG_ERROR : LOG_DEBUG);
	h_loop = loop_new();
	h_url = url_with(url, database);
	return true;
}

int h_setup_empty(void **)
{
	return create_database("template1") ? 0 : -1;
}

/* The first program on a server migrates an empty database and saves it as a template, which
 * the others clone. If two save one at the same time, one of them succeeds. */
int h_setup(void **state)
{
	bool cloned = create_database("packhouse_template");

	if ((!cloned && h_setup_empty(state) < 0) || schema_migrate(h_url, "", 0) < 0)
		return -1;
	if (!cloned)
		execute(getenv("PACKHOUSE_TEST_DATABASE_URL"),
			"CREATE DATABASE packhouse_template TEMPLATE %s", database);
	/* The template's age would otherwise count as a shutdown, which pauses deletion. */
	if (!execute(h_url, "UPDATE clock SET seen_at = now()"))
		return -1;
	open_db(h_url);
	return 0;
}

int h_teardown(void **)
{
	metadb_close(h_db);
	h_db = NULL;
	loop_free(h_loop);
	task_shutdown();
	free((void *)h_url);
	free(address);
	address = NULL;
	return 0;
}

struct run {
	void (*fn)(void *);
	void *arg;
	bool ended;
};

static void TASK_ENTRY run_main(void *arg)
{
	struct run *r = arg;

	r->fn(r->arg);
	r->ended = true;
}

void h_run(void (*fn)(void *), void *arg)
{
	struct run r = {fn, arg, false};

	if (task_spawn(h_loop, "test", "test-rq", run_main, &r) == NULL)
		fatal("no room for a task");
	while (!r.ended)
		loop_turn(h_loop, 1000);
}

void await_h_all(void (*fn)(void *), void *args, size_t size, size_t count)
{
	struct run *r = xcalloc(count, sizeof(*r));
	size_t ended = 0;

	for (size_t i = 0; i < count; i++) {
		r[i] = (struct run){fn, (char *)args + i * size, false};
		assert_non_null(task_spawn(h_loop, "part", NULL, run_main, &r[i]));
	}
	while (ended < count) {
		assert_int_equal(await_sleep(1), 0);
		ended = 0;
		for (size_t i = 0; i < count; i++)
			ended += r[i].ended;
	}
	free(r);
}

void await_h_sql(const char *sql)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	int rc;

	pg_tx_add(tx, sql);
	rc = await_pg_tx(tx);
	if (rc < 0)
		fatal("%s: %s", err_text(rc), sql);
	arena_free(a);
}

int64_t await_h_int(const char *sql)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_READ);
	int64_t v;

	pg_tx_add(tx, sql);
	if (await_pg_tx(tx) < 0)
		fatal("failed: %s", sql);
	v = pg_int(pg_tx_rows(tx, 0), 0, 0);
	if (pg_tx_error(tx) < 0)
		fatal("no number: %s", sql);
	arena_free(a);
	return v;
}

void await_h_lock_wait(void)
{
	while (await_h_int("SELECT count(*) FROM pg_stat_activity WHERE "
			   "datname = current_database() AND wait_event_type = 'Lock'") == 0)
		assert_int_equal(await_sleep(5), 0);
}

const char *await_h_plan(struct arena *a, const char *sql)
{
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_READ);
	char *plan = arena_strdup(a, "");

	pg_tx_add(tx, arena_printf(a, "EXPLAIN %s", sql));
	if (await_pg_tx(tx) < 0)
		fatal("failed: %s", sql);
	for (int i = 0; i < pg_rows_count(pg_tx_rows(tx, 0)); i++)
		plan = arena_printf(a, "%s%s\n", plan, pg_text(pg_tx_rows(tx, 0), i, 0));
	return plan;
}

int64_t await_h_hook(const struct actor *who, const struct hook_place *at, const char *url,
		     const char *event, bool harbor)
{
	json_t *hook = json_pack("{s:[s], s:b, s:s, s:{s:s, s:s}}", "events", event, "active",
				 true, "origin", "https://registry.test", "config", "url", url,
				 "format", harbor ? "harbor" : "github");
	struct arena *a = arena_new();
	int64_t id = 0;
	int rc = await_hook_set(h_db, a, who, at, hook, "secret", &id);

	json_decref(hook);
	arena_free(a);
	return rc < 0 ? rc : id;
}

int await_h_hook_claim(struct arena *a, bool soon, struct hook_message *out)
{
	int64_t began;
	int rc;

	do {
		began = clock_now_ms();
		rc = await_hook_claim(h_db, a, soon, out);
	} while (rc == 0 && clock_now_ms() - began >= H_CLAIM_MS);
	return rc;
}

static int64_t await_touched(struct pg_tx *tx)
{
	pg_tx_add(tx, "SELECT coalesce(sum(seq_tup_read + coalesce(idx_tup_fetch, 0)), 0)::"
		      "bigint FROM pg_stat_xact_user_tables");
	assert_int_equal(await_pg_tx(tx), 0);
	return pg_int(pg_tx_rows(tx, 0), 0, 0);
}

void await_h_cheap(struct pg_tx *tx, const char *sql, int rows, int64_t most)
{
	int64_t before = await_touched(tx), touched;

	pg_tx_add(tx, sql);
	assert_int_equal(await_pg_tx(tx), 0);
	assert_int_equal(pg_rows_count(pg_tx_rows(tx, 0)), rows);
	touched = await_touched(tx) - before;
	if (touched > most)
		fail_msg("%s: %lld rows touched", sql, (long long)touched);
}

int64_t await_h_user(const char *login)
{
	struct arena *a = arena_new();
	struct account account;
	int64_t id;

	assert_int_equal(await_user_create(h_db, a, NULL, login, NULL, NULL, &account), 0);
	id = account.id;
	arena_free(a);
	return id;
}

int64_t await_h_repository(int64_t owner, const char *name)
{
	int64_t id = 0;

	assert_int_equal(
		await_repository_create(h_db, NULL, owner, h_json("{ss}", "name", name), &id),
		REPOSITORY_DONE);
	return id;
}

struct account h_account(const json_t *rows, size_t i, const char *column)
{
	return account_of(json_object_get(json_array_get(rows, i), column));
}

json_t *h_json(const char *format, ...)
{
	static json_t *all;
	json_t *json;
	va_list args;

	va_start(args, format);
	json = json_vpack_ex(NULL, 0, format, args);
	va_end(args);
	if (all == NULL)
		all = json_array();
	assert_int_equal(json_array_append_new(all, json), 0);
	return json;
}

struct digest h_digest(const char *text)
{
	struct digest d;

	digest_of(DIGEST_SHA256, text, strlen(text), &d);
	return d;
}

struct upload_chunk h_chunk(const char *text)
{
	struct upload_chunk c = {.len = (uint32_t)strlen(text), .epoch = 1};

	sha256_of(text, strlen(text), c.digest);
	return c;
}

int64_t await_h_blob(int64_t user, const char *name, const char *text)
{
	struct actor who = {.account_id = user};
	struct package_target target = {.namespace_id = user, .name = name};
	struct upload_chunk chunk = h_chunk(text);
	struct digest digest = h_digest(text);
	struct upload_commit commit;
	struct upload u;

	assert_int_equal(await_upload_start(h_db, &who, &target, DIGEST_SHA256, &u), 0);
	assert_int_equal(await_upload_commit(h_db, &who, &u, &chunk, 1, &digest, NULL, &commit),
			 0);
	return u.package_id;
}
