/* A thread pool of one thread, behind a queue that is cancellable and fair to callers. */
#include "proto/compute/compute.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/async/task.h"
#include "proto/async/thread_pool.h"

constexpr int WAIT_MS = 60000;
constexpr int NICE = 10;

struct ticket {
	struct waiter waiter;
	uint64_t caller;
	TAILQ_ENTRY(ticket) link;
};

TAILQ_HEAD(ticket_list, ticket);

static struct thread_pool *thread;
/* The task of the first ticket owns the thread. */
static struct ticket_list queue = TAILQ_HEAD_INITIALIZER(queue);

/* The event loop must not wait for a core that this thread occupies. Failure is harmless. */
static void lower_priority(struct work *)
{
	setpriority(PRIO_PROCESS, (id_t)gettid(), NICE);
}

static void free_work(struct work *work)
{
	free(work);
}

void compute_open(struct loop *l)
{
	struct work *first = xmalloc(sizeof(*first));

	thread = thread_pool_new(l, "compute", 1);
	*first = (struct work){.run = lower_priority, .done = free_work};
	thread_pool_submit(thread, first);
}

void compute_close(void)
{
	struct thread_pool *closing = thread;

	thread = NULL;
	if (closing != NULL)
		thread_pool_free(closing);
}

/* Moves the caller's tickets to the end of the queue, and wakes the new first one. */
static void yield_to_next_caller(uint64_t caller)
{
	struct ticket_list own = TAILQ_HEAD_INITIALIZER(own);
	struct ticket *t, *next;

	for (t = TAILQ_FIRST(&queue); t != NULL; t = next) {
		next = TAILQ_NEXT(t, link);
		if (t->caller != caller)
			continue;
		TAILQ_REMOVE(&queue, t, link);
		TAILQ_INSERT_TAIL(&own, t, link);
	}
	TAILQ_CONCAT(&queue, &own, link);
	if (!TAILQ_EMPTY(&queue))
		waiter_done(&TAILQ_FIRST(&queue)->waiter, 0);
}

int await_compute(size_t bytes, void (*run)(void *), void *arg)
{
	struct ticket mine = {.caller = task_caller()->id};
	int rc = 0;

	if (bytes < COMPUTE_MIN_BYTES) {
		run(arg);
		return 0;
	}
	waiter_init(&mine.waiter);
	TAILQ_INSERT_TAIL(&queue, &mine, link);
	if (TAILQ_FIRST(&queue) != &mine)
		rc = task_wait(&mine.waiter, "the compute thread", WAIT_MS);
	if (rc == 0 && thread != NULL)
		await_work(thread, "a computation", run, arg);
	else if (rc == 0)
		run(arg);
	TAILQ_REMOVE(&queue, &mine, link);
	if (rc == 0)
		yield_to_next_caller(mine.caller);
	return rc == -ETIMEDOUT ? ERR_UNAVAILABLE : rc;
}

struct disposal {
	struct work work;
	struct arena *arena;
};

static void run_disposal(struct work *work)
{
	arena_free(((struct disposal *)work)->arena);
}

static void dispose(void *arena)
{
	struct disposal *d;

	if (thread == NULL) {
		arena_free(arena);
		return;
	}
	d = xmalloc(sizeof(*d));
	*d = (struct disposal){{.run = run_disposal, .done = free_work}, arena};
	thread_pool_submit(thread, &d->work);
}

struct arena *compute_arena(struct arena *parent, size_t bytes)
{
	struct arena *a;

	if (bytes < COMPUTE_MIN_BYTES)
		return parent;
	a = arena_new();
	arena_defer(parent, dispose, a);
	return a;
}
