/* Allocates the slots for expensive requests. Waiting requests poll, because slots are few and
 * are held for a long time. */
#include "gateway/api/slots.h"

#include "gateway/request/reply.h"
#include "proto/async/task.h"

constexpr int POLL_MS = 50;

static uint64_t *find_free_slot(struct api_slots *slots, uint64_t caller)
{
	uint64_t *slot = NULL;
	unsigned own = 0;

	for (unsigned i = 0; i < slots->total; i++) {
		own += slots->caller[i] == caller;
		if (slots->caller[i] == 0)
			slot = &slots->caller[i];
	}
	return own < slots->per_caller ? slot : NULL;
}

static void release_slot(void *slot)
{
	*(uint64_t *)slot = 0;
}

int await_api_slot(struct request *rq, struct api_slots *slots)
{
	int64_t end = clock_now_ms() + slots->wait_ms;
	uint64_t *slot;

	while ((slot = find_free_slot(slots, task_caller()->id)) == NULL) {
		if (clock_now_ms() > end || await_sleep(POLL_MS) < 0) {
			request_excuse(rq);
			reply_header(rq, "Retry-After", "5");
			return reply_api_error(rq, 503,
					       "[busy] Too many concurrent %s; try again",
					       slots->what);
		}
	}
	*slot = task_caller()->id;
	arena_defer(rq->arena, release_slot, slot);
	return 0;
}
