/* The shares of the connection pool. Statements block on an advisory lock that the test holds.
 */
#include "metadb/core/pg_tx.h"
#include "metadb/core/query.h"
#include "proto/async/task.h"
#include "proto/base/metrics.h"
#include "tests/db/harness.h"

#define JOBS 20

static int finished;
static enum pg_effect effect = PG_READ;

static void TASK_ENTRY blocked_job(void *arg)
{
	*task_caller() = *(struct task_caller *)arg;
	if (await_db_exec(h_db, DB_QUERY(effect, "SELECT pg_advisory_xact_lock_shared(7)")) ==
	    0)
		finished++;
}

/* Starts JOBS jobs of each caller. `blocked` of them get a connection; the others must wait
 * and then succeed. Meanwhile a lookup, which has no caller, gets a connection. */
static void await_check(struct task_caller *callers, int count, int blocked)
{
	struct arena *a = arena_new();
	struct metadb_options options;
	struct metadb *other;
	struct pg_tx *lock;
	int64_t throttled = metric_value(M_DATABASE_THROTTLED);

	metadb_options_load_command(&options, "lock holder");
	options.url = h_url;
	options.timeout_ms = H_WAIT_MS;
	other = metadb_open(h_loop, &options);
	lock = pg_tx_new(other, a, PG_WRITE);
	assert_int_equal(await_pg_begin(lock), 0);
	pg_tx_add(lock, "SELECT pg_advisory_xact_lock(7)");
	assert_int_equal(await_pg_tx(lock), 0);

	finished = 0;
	for (int i = 0; i < count * JOBS; i++)
		assert_non_null(
			task_spawn(h_loop, "job", NULL, blocked_job, &callers[i / JOBS]));
	while (metric_value(M_DATABASE_THROTTLED) - throttled < count * JOBS - blocked)
		assert_int_equal(await_sleep(10), 0);
	for (int waiting = 0; waiting != blocked;) {
		waiting = (int)await_h_int("SELECT count(*) FROM pg_stat_activity "
					   "WHERE datname = current_database() "
					   "AND wait_event = 'advisory'");
		assert_in_range(waiting, 0, blocked);
	}
	assert_int_equal(await_pg_commit(lock), 0);
	while (task_count() > 1)
		assert_int_equal(await_sleep(10), 0);
	assert_int_equal(finished, count * JOBS);
	arena_free(a);
	metadb_close(other);
}

H_TEST(one_caller_gets_a_quarter_of_the_pool)
{
	await_check(&(struct task_caller){.id = 1}, 1, H_CONNECTIONS / 4);
}

H_TEST(writes_that_wait_for_locks_get_half_of_the_pool)
{
	effect = PG_WRITE;
	await_check(&(struct task_caller){.id = 1}, 1, H_CONNECTIONS / 2);
	effect = PG_READ;
}

H_TEST(hot_paths_leave_a_connection_to_other_callers)
{
	await_check(&(struct task_caller){.id = 1, .hot_path = true}, 1, H_CONNECTIONS - 2);
}

/* It polls, because a group gives up when it waits for a lock. */
static void TASK_ENTRY upload_step(void *db)
{
	struct arena *a = arena_new();
	struct pg_tx *tx;

	*task_caller() = (struct task_caller){.id = 1, .hot_path = true};
	tx = pg_tx_new(db, a, PG_WRITE);
	pg_tx_allow_group(tx, PG_GROUP_UPLOADS);
	pg_tx_add(tx, "DO $$ BEGIN WHILE NOT EXISTS (SELECT FROM released) LOOP "
		      "PERFORM pg_sleep(0.05); END LOOP; END $$");
	finished += await_pg_tx(tx) == 0;
	arena_free(a);
}

H_TEST(backlog_of_upload_steps_gets_all_write_connections_of_a_gateway)
{
	struct metadb_options options;
	struct metadb *gateway;

	metadb_options_load_command(&options, "gateway");
	options.url = h_url;
	options.timeout_ms = H_WAIT_MS;
	options.connections = H_CONNECTIONS;
	options.waiting_max = 1;
	gateway = metadb_open(h_loop, &options);
	await_h_sql("CREATE TABLE released ()");
	finished = 0;
	for (int i = 0; i < 2 * JOBS; i++)
		assert_non_null(task_spawn(h_loop, "step", NULL, upload_step, gateway));
	while (await_h_int("SELECT count(*) FROM pg_stat_activity WHERE state = 'active' "
			   "AND datname = current_database() AND query LIKE 'DO %'") <
	       H_CONNECTIONS - 2)
		assert_int_equal(await_sleep(10), 0);
	await_h_sql("INSERT INTO released DEFAULT VALUES");
	while (task_count() > 1)
		assert_int_equal(await_sleep(10), 0);
	assert_int_equal(finished, 2 * JOBS);
	metadb_close(gateway);
}

H_TEST(many_callers_leave_one_connection_to_lookups)
{
	await_check((struct task_caller[]){{.id = 1}, {.id = 2}, {.id = 3, .hot_path = true}},
		    3, H_CONNECTIONS - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_caller_gets_a_quarter_of_the_pool),
		cmocka_unit_test(writes_that_wait_for_locks_get_half_of_the_pool),
		cmocka_unit_test(hot_paths_leave_a_connection_to_other_callers),
		cmocka_unit_test(
			backlog_of_upload_steps_gets_all_write_connections_of_a_gateway),
		cmocka_unit_test(many_callers_leave_one_connection_to_lookups),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
