/* Each task takes the next index until none is left. */
#include "proto/async/parallel.h"

#include "proto/base/arena.h"
#include "proto/base/log.h"

struct items {
	int (*await_item)(void *arg, struct arena *a, size_t i);
	void *arg;
	size_t count;
	size_t next;
	int rc;
	struct task_caller caller;
	struct task *task[PARALLEL_MAX]; /* NULL when it has ended */
	int running;
	struct waiter ended;
};

static void TASK_ENTRY items_task(void *arg)
{
	struct items *items = arg;

	*task_caller() = items->caller;
	while (items->rc == 0 && items->next < items->count) {
		struct arena *a = arena_new();
		int rc = items->await_item(items->arg, a, items->next++);

		arena_free(a);
		if (items->rc == 0)
			items->rc = rc;
	}
	for (int i = 0; i < PARALLEL_MAX; i++)
		if (items->task[i] == task_self())
			items->task[i] = NULL;
	if (--items->running == 0)
		waiter_done(&items->ended, 0);
}

int await_parallel(struct loop *l, const char *name, size_t width, size_t count,
		   int (*await_item)(void *arg, struct arena *a, size_t i), void *arg)
{
	struct items items = {
		.await_item = await_item, .arg = arg, .count = count, .caller = *task_caller()};

	assert(width <= PARALLEL_MAX);
	waiter_init(&items.ended);
	for (size_t i = 0; i < width && i < count; i++) {
		items.task[i] = task_spawn(l, name, log_rq(), items_task, &items);
		items.running += items.task[i] != NULL;
	}
	if (items.running == 0)
		return count == 0 ? 0 : ERR_UNAVAILABLE;
	if (task_wait(&items.ended, "parallel tasks", TASK_NO_TIMEOUT) == 0)
		return items.rc;
	items.rc = -ECANCELED;
	for (int i = 0; i < PARALLEL_MAX; i++)
		if (items.task[i] != NULL)
			task_cancel(items.task[i]);
	(void)task_wait_done(&items.ended, "canceled parallel tasks");
	return -ECANCELED;
}
