/*
 * Tasks are stackful coroutines made with ucontext. There are two kinds of switch: the loop
 * resumes a task (from its deferred call), and a task yields to the loop (in task_wait() or at
 * its end). Both use plain swapcontext(): the known trick with sigsetjmp saves 150 ns and
 * breaks under _FORTIFY_SOURCE.
 *
 * States of a wait:
 *
 *   task_wait ──yield──▶ parked ──waiter_done / timer / task_cancel──▶ queued ──▶ resumed
 *
 * Any of the three events may come first, and others may follow in the same turn. Each only
 * sets a flag and queues the task (queuing twice is a no-op). The resumed task looks at the
 * flags in a fixed order: done first, because its result may hold something that the caller has
 * to release, then cancelled, then timed out.
 *
 * The loop frees a finished task after the switch, never on the task's own stack.
 */
#include "proto/async/task.h"

#include <stdlib.h>
#include <string.h>
#include <ucontext.h>

#include "proto/async/task_stack.h"
#include "proto/base/arena.h"
#include "proto/base/log.h"
#include "proto/base/sanitizer.h"

#if WITH_ASAN
#	include <sanitizer/common_interface_defs.h>
#endif

constexpr unsigned TASK_MAGIC = 0x7a5c1e55u;
constexpr int DEFAULT_LIMIT = 16000;

struct task {
	unsigned magic;
	ucontext_t context;
	void *stack;
	void *asan_fake_stack;
	void *tsan_fiber;
	struct loop *loop;
	struct deferred resume;
	struct timer timer;
	void (*fn)(void *);
	void *arg;
	const char *name;
	char rq[LOG_RQ_MAX];
	struct task_caller caller;
	struct waiter *waiting_for;
	const char *wait_name;
	int64_t wait_since_ms;
	bool timed_out;
	bool cancelled;
	bool ended;
	TAILQ_ENTRY(task) link;
};

static TAILQ_HEAD(, task) all_tasks = TAILQ_HEAD_INITIALIZER(all_tasks);
static size_t live;
static size_t limit = DEFAULT_LIMIT;
static struct task *current;
static ucontext_t loop_context;

#if WITH_ASAN
static const void *loop_stack_bottom;
static size_t loop_stack_size;
static void *loop_fake_stack;
#elif WITH_TSAN
static void *loop_fiber;
#endif

static void check(const struct task *t)
{
	assert(t != NULL && t->magic == TASK_MAGIC);
}

/* On the task's stack, right after a switch to it. */
static void arrived_in_task(struct task *t)
{
#if WITH_ASAN
	__sanitizer_finish_switch_fiber(t->asan_fake_stack, &loop_stack_bottom,
					&loop_stack_size);
#else
	(void)t;
#endif
}

static void switch_to_loop(struct task *t)
{
#if WITH_ASAN
	/* NULL at the end: the fake stack is destroyed with the task. */
	__sanitizer_start_switch_fiber(t->ended ? NULL : &t->asan_fake_stack, loop_stack_bottom,
				       loop_stack_size);
#elif WITH_TSAN
	__tsan_switch_to_fiber(loop_fiber, 0);
#endif
	if (swapcontext(&t->context, &loop_context) < 0)
		fatal("cannot leave a task: %s", err_text(-errno));
	arrived_in_task(t);
}

static void switch_to_task(struct task *t)
{
#if WITH_ASAN
	__sanitizer_start_switch_fiber(&loop_fake_stack, t->stack, TASK_STACK_SIZE);
#elif WITH_TSAN
	loop_fiber = __tsan_get_current_fiber();
	if (t->tsan_fiber == NULL)
		t->tsan_fiber = __tsan_create_fiber(0);
	__tsan_switch_to_fiber(t->tsan_fiber, 0);
#endif
	if (swapcontext(&loop_context, &t->context) < 0)
		fatal("cannot enter a task: %s", err_text(-errno));
#if WITH_ASAN
	__sanitizer_finish_switch_fiber(loop_fake_stack, NULL, NULL);
#elif WITH_TSAN
	if (t->ended)
		__tsan_destroy_fiber(t->tsan_fiber);
#endif
}

static void task_main(void)
{
	struct task *t = current;

	arrived_in_task(t);
	t->fn(t->arg);
	t->ended = true;
	switch_to_loop(t);
	fatal("an ended task was resumed");
}

static void task_free(struct task *t)
{
	TAILQ_REMOVE(&all_tasks, t, link);
	live--;
	deferred_cancel(&t->resume);
	timer_fini(&t->timer);
	task_stack_put(t->stack);
	t->magic = 0;
	free(t);
}

static void on_resume(void *arg)
{
	struct task *t = arg;
	const char *outer_rq = log_rq();

	check(t);
	assert(current == NULL);
	current = t;
	log_set_rq(t->rq);
	switch_to_task(t);
	log_set_rq(outer_rq);
	current = NULL;
	if (t->ended)
		task_free(t);
}

static void on_timeout(void *arg)
{
	struct task *t = arg;

	check(t);
	t->timed_out = true;
	deferred_queue(&t->resume);
}

/* Separate, because gcc warns about the variables of a function that calls getcontext(). */
static void get_context(ucontext_t *context)
{
	if (getcontext(context) < 0)
		fatal("cannot create a task: %s", err_text(-errno));
}

struct task *task_spawn(struct loop *l, const char *name, const char *rq, void (*fn)(void *),
			void *arg)
{
	struct task *t;
	void *stack;

	if (live >= limit || (stack = task_stack_get()) == NULL)
		return NULL;
	t = xcalloc(1, sizeof(*t));
	t->magic = TASK_MAGIC;
	t->stack = stack;
	t->loop = l;
	t->fn = fn;
	t->arg = arg;
	t->name = name;
	t->wait_name = "its first turn";
	t->wait_since_ms = clock_now_ms();
	snprintf(t->rq, sizeof(t->rq), "%s", rq != NULL ? rq : "");
	get_context(&t->context);
	t->context.uc_stack.ss_sp = stack;
	t->context.uc_stack.ss_size = TASK_STACK_SIZE;
	t->context.uc_link = NULL;
	makecontext(&t->context, task_main, 0);
	deferred_init(&t->resume, l, on_resume, t);
	timer_init(&t->timer, l, on_timeout, t);
	TAILQ_INSERT_TAIL(&all_tasks, t, link);
	live++;
	deferred_queue(&t->resume);
	return t;
}

struct task *task_self(void)
{
	return current;
}

struct task_caller *task_caller(void)
{
	check(current);
	return &current->caller;
}

void waiter_init(struct waiter *w)
{
	assert(current != NULL);
	*w = (struct waiter){.task = current};
}

void waiter_done(struct waiter *w, int result)
{
	struct task *t = w->task;

	check(t);
	assert(!w->done);
	w->done = true;
	w->result = result;
	if (t->waiting_for == w)
		deferred_queue(&t->resume);
}

static void park(struct task *t, struct waiter *w, const char *what, int64_t timeout_ms)
{
	t->waiting_for = w;
	t->wait_name = what;
	t->wait_since_ms = clock_now_ms();
	t->timed_out = false;
	if (timeout_ms != TASK_NO_TIMEOUT)
		timer_start(&t->timer, timeout_ms);
	switch_to_loop(t);
	if (timeout_ms != TASK_NO_TIMEOUT)
		timer_stop(&t->timer);
	t->waiting_for = NULL;
	t->wait_name = "nothing";
}

int task_wait(struct waiter *w, const char *what, int64_t timeout_ms)
{
	struct task *t = current;

	check(t);
	assert(w->task == t);
	assert(timeout_ms >= 0 || timeout_ms == TASK_NO_TIMEOUT);
	if (w->done)
		return w->result;
	if (t->cancelled)
		return -ECANCELED;
	park(t, w, what, timeout_ms);
	if (w->done)
		return w->result;
	if (t->cancelled)
		return -ECANCELED;
	assert(t->timed_out);
	return -ETIMEDOUT;
}

int task_wait_done(struct waiter *w, const char *what)
{
	check(current);
	assert(w->task == current);
	while (!w->done)
		park(current, w, what, TASK_NO_TIMEOUT);
	return w->result;
}

int await_sleep(int64_t ms)
{
	struct waiter w;
	int rc;

	waiter_init(&w);
	rc = task_wait(&w, "a timer", ms);
	return rc == -ETIMEDOUT ? 0 : rc;
}

static void on_next_turn(void *arg)
{
	waiter_done(arg, 0);
}

int await_turn(void)
{
	struct deferred next;
	struct waiter w;
	int rc;

	waiter_init(&w);
	deferred_init(&next, current->loop, on_next_turn, &w);
	deferred_queue(&next);
	rc = task_wait(&w, "its next turn", TASK_NO_TIMEOUT);
	deferred_cancel(&next);
	return rc;
}

void task_cancel(struct task *t)
{
	check(t);
	if (t->cancelled)
		return;
	t->cancelled = true;
	if (t->waiting_for != NULL)
		deferred_queue(&t->resume);
}

size_t task_count(void)
{
	return live;
}

void task_set_limit(size_t max)
{
	limit = max;
}

void task_dump(FILE *out, int64_t now_ms)
{
	struct task *t;

	TAILQ_FOREACH(t, &all_tasks, link)
		fprintf(out, "%-24s rq=%-16s waits for %s, %lld ms%s\n", t->name,
			t->rq[0] != '\0' ? t->rq : "-", t->wait_name,
			(long long)(now_ms - t->wait_since_ms),
			t->cancelled ? ", canceled" : "");
}

void task_shutdown(void)
{
	assert(live == 0);
	task_stack_trim();
}

/* The state of await_parallel(). Each task takes the next index until none is left. */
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
