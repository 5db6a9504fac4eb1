/*
 * Connects tasks with the pool: submits a job, waits for it and frees it in any case.
 *
 * The wait has no time-out of its own: the pool has a deadline and always answers. If the task
 * is cancelled while its statements run, the job is left to the pool, which lets it finish: a
 * COMMIT that was sent cannot be taken back. Statements were copied into libpq's buffer when
 * they were sent, so the arena may be freed before the answer comes.
 */
#include "metadb/core/pg_tx.h"

#include <string.h>

#include "metadb/core/change_guard.h"
#include "metadb/core/metadb_private.h"
#include "metadb/pg/pool.h"
#include "proto/async/task.h"
#include "proto/settings/settings.h"

/* How often a transaction is repeated after revocations have preempted it. */
constexpr int PREEMPTIONS_MAX = 3;

struct pg_tx {
	struct metadb *db;
	struct arena *arena;
	enum pg_effect effect;
	int error;
	unsigned count;
	bool guarded;	  /* stmt[0] is the statement of the task's guard */
	bool preemptible; /* the transaction has a guard that yields to revocations */
	struct pg_stmt stmt[PG_STATEMENTS_MAX];
	struct pg_rows rows[PG_STATEMENTS_MAX];
	struct pg_job *job;
	bool open;
	bool ran;
	bool idempotent;
	bool outcome_was_unknown;
	bool yielded;
	bool preempted;
	enum pg_group_kind group;
	struct waiter waiter;
};

static void tx_fini(void *arg)
{
	struct pg_tx *tx = arg;

	pg_job_end(tx->job);
	tx->job = NULL;
}

struct pg_tx *pg_tx_new(struct metadb *db, struct arena *a, enum pg_effect effect)
{
	struct pg_tx *tx = arena_alloc(a, sizeof(*tx));

	tx->db = db;
	tx->arena = a;
	tx->effect = effect;
	arena_defer(a, tx_fini, tx);
	return tx;
}

static void start_statements(struct pg_tx *tx, bool guarded)
{
	const struct change_guard *guard = task_caller()->guard;

	tx->ran = false;
	tx->guarded = guarded && guard != NULL;
	tx->count = 0;
	if (tx->guarded || !tx->open)
		tx->preemptible = tx->guarded && guard->locks && !guard->revokes;
	if (tx->guarded)
		change_guard_statement(guard, !tx->open, tx->arena, &tx->stmt[tx->count++]);
}

struct pg_stmt *pg_tx_add(struct pg_tx *tx, const char *sql)
{
	struct pg_stmt *s;

	if (tx->ran || tx->count == 0)
		start_statements(tx, tx->effect == PG_WRITE && !tx->open);
	assert(tx->count < PG_STATEMENTS_MAX);
	s = &tx->stmt[tx->count++];
	pg_stmt_init(s, tx->arena, sql);
	return s;
}

void pg_tx_allow_group(struct pg_tx *tx, enum pg_group_kind kind)
{
	tx->group = kind;
}

void pg_tx_allow_repeat(struct pg_tx *tx)
{
	tx->idempotent = true;
}

bool pg_tx_repeated(const struct pg_tx *tx)
{
	return tx->outcome_was_unknown;
}

static void on_done(struct pg_job *job)
{
	struct pg_tx *tx = job->arg;

	waiter_done(&tx->waiter, job->work.rc);
}

/* Prepares the job for a submission. A job with an open transaction must still have its
 * connection. */
static int prepare(struct pg_tx *tx, struct pg_pool *pool)
{
	if (tx->job == NULL) {
		tx->job = pg_job_new(pool);
		tx->job->done = on_done;
		tx->job->arg = tx;
		tx->job->caller = *task_caller();
	} else if (tx->open && tx->job->slot == NULL) {
		return ERR_UNAVAILABLE; /* lost, and with it the transaction */
	}
	pg_work_clear(&tx->job->work);
	tx->job->work.stmt = tx->stmt;
	tx->job->work.count = tx->count;
	tx->job->work.effect = tx->effect;
	tx->job->work.open_transaction = tx->open;
	tx->job->work.yields = tx->guarded && !tx->open;
	tx->job->work.preemptible = tx->preemptible;
	tx->job->hold = tx->open;
	tx->job->group = tx->count == 1 && !tx->open && tx->job->caller.hot_path
				 ? tx->group
				 : PG_GROUP_NONE;
	return 0;
}

static int await_attempt(void *arg, struct pg_pool *pool, bool *outage)
{
	struct pg_tx *tx = arg;
	int rc = prepare(tx, pool);

	if (rc == 0 && task_caller()->sandbox != NULL) {
		rc = await_pg_sandbox_run(&tx->job->work);
	} else if (rc == 0) {
		waiter_init(&tx->waiter);
		pg_job_submit(tx->job);
		rc = task_wait(&tx->waiter, "PostgreSQL", TASK_NO_TIMEOUT);
		*outage = rc != -ECANCELED && tx->job->outage;
	}
	tx->outcome_was_unknown |= rc == ERR_UNKNOWN_OUTCOME;
	tx->yielded = rc == ERR_UNAVAILABLE && tx->job->work.yielded;
	tx->preempted = rc == ERR_STALE_RIGHTS && tx->job->work.preempted;
	if (rc < 0)
		tx_fini(tx);
	return rc;
}

/*
 * A repeated write may only find the first attempt's commit, which need not have reached the
 * synchronous standby. PostgreSQL does not wait for the standby in a transaction that has
 * written nothing. A row lock is written to the WAL, so its commit waits for all earlier ones.
 */
static const char replication_barrier[] =
	"SELECT FROM registry_mode WHERE one AND pg_current_xact_id_if_assigned() IS NULL "
	"AND current_setting('synchronous_standby_names') <> '' FOR KEY SHARE";

static const char seal[] = "SELECT change_seal()";

/* Any change that a client requests may be a repetition. See pg_tx_allow_group() for the
 * exception. */
static bool needs_barrier(const struct pg_tx *tx)
{
	const struct task_caller *caller = task_caller();

	return tx->effect == PG_WRITE && caller->waits_for_database &&
	       caller->sandbox == NULL && !caller->may_use_standby && !tx->open &&
	       tx->group == PG_GROUP_NONE;
}

/* Follows the router's own repetition, whose error can also mean that the first attempt
 * succeeded. */
static int await_replication(const struct pg_tx *repeated)
{
	struct pg_tx *tx = pg_tx_new(repeated->db, repeated->arena, PG_WRITE);

	pg_stmt_init(&tx->stmt[tx->count++], tx->arena, replication_barrier);
	return await_pg_routed(&tx->db->router, PG_WRITE, true, await_attempt, tx);
}

/* Runs a whole transaction, or the first statements of an open one. */
static int await_start(struct pg_tx *tx)
{
	int64_t end_ms = clock_now_ms() + settings()->database_timeout;
	int rc, preemptions = 0;

	tx_fini(tx);
	do {
		tx->yielded = tx->preempted = false;
		rc = await_pg_routed(&tx->db->router, tx->effect, tx->idempotent, await_attempt,
				     tx);
	} while (tx->preempted ? ++preemptions <= PREEMPTIONS_MAX
			       : tx->yielded && clock_now_ms() < end_ms);
	return rc;
}

/* BEGIN turns the pipeline's implicit transaction, with its statements, into an explicit one.
 */
static void add_rollback(struct pg_tx *tx)
{
	assert(tx->count + 2 <= PG_STATEMENTS_MAX);
	pg_tx_add(tx, "BEGIN");
	pg_tx_add(tx, "ROLLBACK");
}

int await_pg_tx(struct pg_tx *tx)
{
	bool outage;
	int rc;

	if (tx->error != 0)
		return tx->error;
	assert(tx->count > 0 && !tx->ran);
	if (tx->effect == PG_WRITE && task_caller()->dry_run && !tx->open)
		add_rollback(tx);
	else if (needs_barrier(tx))
		pg_tx_add(tx, replication_barrier);
	if (tx->preemptible && !tx->open)
		pg_tx_add(tx, seal);
	tx->ran = true;
	/* An open transaction must continue on its connection. */
	rc = tx->open && tx->job != NULL ? await_attempt(tx, NULL, &outage) : await_start(tx);
	/* Only a new start of the request can repeat an open transaction. */
	if (tx->preempted ? tx->open : rc == ERR_STALE_RIGHTS && tx->guarded)
		task_caller()->guard->failed = true;
	if (tx->outcome_was_unknown && rc != ERR_UNKNOWN_OUTCOME && rc != -ECANCELED &&
	    await_replication(tx) < 0)
		rc = ERR_UNKNOWN_OUTCOME;
	for (unsigned i = 0; i < tx->count; i++) {
		tx->rows[i].result = rc == 0 ? tx->job->work.result[i] : NULL;
		tx->rows[i].error = rc;
	}
	tx->error = rc;
	return rc;
}

struct pg_rows *pg_tx_rows(struct pg_tx *tx, unsigned i)
{
	assert(tx->ran && i + tx->guarded < tx->count);
	return &tx->rows[i + tx->guarded];
}

int pg_tx_error(const struct pg_tx *tx)
{
	if (tx->error != 0)
		return tx->error;
	for (unsigned i = 0; tx->ran && i < tx->count; i++)
		if (tx->rows[i].error != 0)
			return tx->rows[i].error;
	return 0;
}

void *await_pg_list(struct pg_tx *tx, size_t size,
		    void (*take)(void *element, struct pg_rows *r, int row), int *rc)
{
	struct pg_rows *r;
	char *list;
	int count;

	*rc = await_pg_tx(tx);
	if (*rc < 0)
		return NULL;
	r = pg_tx_rows(tx, 0);
	count = pg_rows_count(r);
	list = arena_alloc(tx->arena, (size_t)count * size + 1);
	for (int i = 0; i < count; i++)
		take(list + (size_t)i * size, r, i);
	*rc = pg_tx_error(tx) < 0 ? pg_tx_error(tx) : count;
	return list;
}

int await_metadb_sandbox(struct metadb *db, struct arena *a)
{
	return await_pg_sandbox_begin(db->pool, a);
}

int await_pg_begin(struct pg_tx *tx)
{
	assert(!tx->open);
	tx_fini(tx);
	tx->open = true;
	tx->preemptible = false;
	pg_tx_add(tx, "BEGIN");
	return await_pg_tx(tx);
}

int await_pg_guard(struct pg_tx *tx)
{
	assert(tx->open);
	start_statements(tx, true);
	return tx->guarded ? await_pg_tx(tx) : tx->error;
}

int await_pg_commit(struct pg_tx *tx)
{
	if (tx->error != 0)
		return tx->error;
	assert(tx->open);
	if (tx->preemptible) {
		pg_tx_add(tx, seal);
		if (await_pg_tx(tx) < 0)
			return tx->error;
	}
	pg_tx_add(tx, task_caller()->dry_run ? "ROLLBACK" : "COMMIT");
	/* The transaction ends at this Sync: if the answer is lost, the outcome is unknown. */
	tx->ran = true;
	if (tx->job->slot == NULL)
		return tx->error = ERR_UNAVAILABLE;
	pg_work_clear(&tx->job->work);
	tx->job->work.stmt = tx->stmt;
	tx->job->work.count = tx->count;
	tx->job->work.open_transaction = tx->job->work.preemptible = false;
	tx->job->hold = false;
	tx->open = false;
	waiter_init(&tx->waiter);
	pg_job_submit(tx->job);
	tx->error = task_wait(&tx->waiter, "COMMIT", TASK_NO_TIMEOUT);
	if (tx->error == -ECANCELED) {
		pg_job_end(tx->job);
		tx->job = NULL;
	}
	tx->rows[0].error = tx->error;
	return tx->error;
}
