/*
 * Waiting tasks sleep and look again, so they hold no connection and no place in a pool's
 * queue, and can switch to whichever server becomes reachable first.
 */
#include "metadb/pg/router.h"

#include "proto/base/metrics.h"

constexpr int POLL_MS = 100;

static bool standby_usable(const struct pg_router *r)
{
	return r->standby != NULL && !r->standby_rejected && !pg_pool_unreachable(r->standby);
}

struct pg_pool *pg_router_reader(const struct pg_router *r)
{
	return standby_usable(r) && (r->prefer_standby || pg_pool_unreachable(r->primary))
		       ? r->standby
		       : r->primary;
}

static bool may_wait(const struct pg_router *r, int64_t began_ms)
{
	const struct task_caller *caller = task_caller();

	if (!caller->waits_for_database || r->waiting >= r->waiting_max ||
	    clock_now_ms() - began_ms >= r->wait_ms)
		return false;
	return pg_pool_down_ms(r->primary) < r->wait_ms ||
	       (caller->may_use_standby && r->standby != NULL && !r->standby_rejected &&
		pg_pool_down_ms(r->standby) < r->wait_ms);
}

/* Does the standby lack changes from well before the primary's last response? */
static bool standby_was_lagging(const struct pg_router *r)
{
	int64_t answered_ms = pg_pool_answered_ms(r->primary);

	return answered_ms != 0 && r->standby_lag_ms >= 0 &&
	       answered_ms - (r->standby_read_ms - r->standby_lag_ms) > r->tolerated_lag_ms;
}

/*
 * `failed` is the pool of the previous attempt, or NULL. It matters behind a connection pooler,
 * which accepts connections while its server is down. For the same reason, a task that has
 * reached the standby stays there.
 */
static struct pg_pool *choose(const struct pg_router *r, const struct pg_pool *failed,
			      int64_t began_ms)
{
	const struct task_caller *caller = task_caller();

	if (!caller->may_use_standby || !standby_usable(r) || failed == r->standby)
		return r->primary;
	if (!r->prefer_standby && !caller->used_standby && standby_was_lagging(r) &&
	    pg_pool_down_ms(r->primary) < r->wait_ms && may_wait(r, began_ms))
		return r->primary;
	return failed == r->primary || caller->used_standby ? r->standby : pg_router_reader(r);
}

static int await_pause(struct pg_router *r)
{
	int rc;

	metric_set(M_DATABASE_WAITING, ++r->waiting);
	rc = await_sleep(POLL_MS);
	metric_set(M_DATABASE_WAITING, --r->waiting);
	return rc;
}

bool await_pg_primary(struct pg_router *r)
{
	struct task_caller *caller = task_caller();
	int64_t began_ms = clock_now_ms();

	if (r->prefer_standby)
		return false;
	caller->may_use_standby = false;
	while (pg_pool_unreachable(r->primary))
		if (!may_wait(r, began_ms) || await_pause(r) < 0)
			return false;
	caller->used_standby = false;
	return true;
}

int await_pg_routed(struct pg_router *r, enum pg_effect effect, bool idempotent,
		    pg_attempt *await_attempt, void *arg)
{
	int64_t began_ms = clock_now_ms();
	struct pg_pool *failed = NULL;
	bool switched = false; /* to the other server, without a pause */
	int failure = ERR_UNAVAILABLE;

	if (effect == PG_WRITE && task_caller()->used_standby)
		return ERR_UNAVAILABLE;
	for (;;) {
		struct pg_pool *pool = choose(r, failed, began_ms);
		bool outage = false;
		int rc;

		/* A pull that the standby can serve does not wait for an optional write. */
		if (effect == PG_WRITE && pool != r->primary)
			return failure;
		if (!pg_pool_unreachable(pool) || !may_wait(r, began_ms)) {
			rc = await_attempt(arg, pool, &outage);
			if (!outage && pool == r->standby)
				task_caller()->used_standby = true;
			if (!outage || (rc == ERR_UNKNOWN_OUTCOME && !idempotent))
				return rc == ERR_UNAVAILABLE ? failure : rc;
			if (rc == ERR_UNKNOWN_OUTCOME)
				failure = rc;
			failed = pool;
			if (!switched && choose(r, failed, began_ms) != pool) {
				switched = true;
				continue;
			}
			if (!may_wait(r, began_ms))
				return failure;
		} else {
			failed = NULL;
		}
		if ((rc = await_pause(r)) < 0)
			return rc;
	}
}
