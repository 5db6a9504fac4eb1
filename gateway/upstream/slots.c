/* Admits requests to other registries within the limits of gateway.remote_transfers. */
#include "gateway/upstream/slots.h"

#include <limits.h>
#include <sys/param.h>

#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

constexpr int SHORT_SLOTS_MIN = 32;
constexpr int JOB_SLOTS = 8;
constexpr int RULE_SLOTS = 4;
constexpr int CLIENT_WAIT_MS = 20000;
constexpr int JOB_WAIT_MS = 600000;

static TAILQ_HEAD(, slot) running = TAILQ_HEAD_INITIALIZER(running),
			  waiting = TAILQ_HEAD_INITIALIZER(waiting);

/* The number of slots that the request's account holds, or INT_MAX if the request must wait. */
static int admission_rank(const struct slot *slot)
{
	int limit = (int)settings()->gateway_remote_transfers;
	int total = 0, of_account = 0, jobs = 0, of_rule = 0;
	const struct slot *other;

	if (!slot->layer)
		limit = MAX(limit, SHORT_SLOTS_MIN);
	TAILQ_FOREACH(other, &running, link) {
		if (other->layer != slot->layer)
			continue;
		total++;
		of_account += other->account_id == slot->account_id;
		jobs += other->job;
		of_rule += other->job && other->remote_id == slot->remote_id;
	}
	if (slot->job && (jobs >= MIN(JOB_SLOTS, (limit + 1) / 2) || of_rule >= RULE_SLOTS))
		return INT_MAX;
	if (!slot->job && of_account < MAX(limit / 16, 1))
		limit += MAX(limit / 4, 1);
	return total < limit ? of_account : INT_MAX;
}

static void occupy(struct slot *slot)
{
	slot->running = true;
	TAILQ_INSERT_TAIL(&running, slot, link);
	metric_inc(M_UPSTREAM_TRANSFERS);
}

static struct slot *next_admissible(void)
{
	struct slot *slot, *best = NULL;
	int best_rank = INT_MAX;

	TAILQ_FOREACH(slot, &waiting, link) {
		int rank = admission_rank(slot);

		if (rank < best_rank) {
			best = slot;
			best_rank = rank;
		}
	}
	return best;
}

int await_slot(struct slot *slot)
{
	int rc;

	if (admission_rank(slot) != INT_MAX) {
		occupy(slot);
		return 0;
	}
	waiter_init(&slot->waiter);
	TAILQ_INSERT_TAIL(&waiting, slot, link);
	rc = task_wait(&slot->waiter, "a transfer slot",
		       slot->job ? JOB_WAIT_MS : CLIENT_WAIT_MS);
	if (!slot->running)
		TAILQ_REMOVE(&waiting, slot, link);
	else if (rc < 0)
		slot_release(slot);
	return rc;
}

void slot_release(struct slot *slot)
{
	if (!slot->running)
		return;
	slot->running = false;
	TAILQ_REMOVE(&running, slot, link);
	metric_add(M_UPSTREAM_TRANSFERS, -1);
	while ((slot = next_admissible()) != NULL) {
		TAILQ_REMOVE(&waiting, slot, link);
		occupy(slot);
		waiter_done(&slot->waiter, 0);
	}
}
