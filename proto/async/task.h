/*
 * Tasks: coroutines whose code reads from top to bottom and suspends where it waits.
 *
 * A task has its own stack on the thread of one loop. It runs until it waits, and goes on when
 * what it waits for is done. Callbacks on the loop never run a task themselves: they complete a
 * waiter, which queues the task for the next turn.
 *
 *   struct waiter w;
 *   waiter_init(&w);
 *   op = thing_start(…, &w);                         its callback calls waiter_done() once
 *   rc = task_wait(&w, "a thing", timeout_ms);       result, -ETIMEDOUT, or -ECANCELED
 *   thing_end(op);                                   always: after that nobody uses w
 *
 * Rules: a function that may suspend is called await_…; each wait has a deadline and a name;
 * the function that starts an operation ends it, on every path, before it returns; during a
 * wait any global state may have changed; no VLA, no alloca and no recursion that depends on
 * input, because a stack has 256 KiB (mapped lazily, with a guard).
 */
#pragma once

#include <stdint.h>
#include <stdio.h>

#include "proto/async/loop.h"
#include "proto/base/err.h"

struct task;
struct arena;

/* Marks the function a task starts with: it may wait though its name has no await_. */
#define TASK_ENTRY

struct waiter {
	struct task *task;
	int result;
	bool done;
};

/* No timeout: only for operations that have their own deadline. */
#define TASK_NO_TIMEOUT (-1)

/*
 * Start fn(arg) in the loop's next turn. The name (static string) and rq (request id, copied,
 * may be NULL) show in the log and in dumps. Returns NULL when the limit of tasks is reached:
 * the caller refuses the work (503).
 */
struct task *task_spawn(struct loop *l, const char *name, const char *rq, void (*fn)(void *),
			void *arg) MUST_CHECK;

/* The running task; NULL on the loop's own stack. */
struct task *task_self(void);

/* The client for which a task works. The database pool and the compute thread use it to divide
 * their capacity between clients. */
struct task_caller {
	uint64_t id;   /* identifies an account or a client address; 0: the process itself */
	bool hot_path; /* a step of a push or pull, whose statements are short */
	bool dry_run;  /* metadb/core/pg_tx.h rolls back each of its writes */
	struct pg_sandbox *sandbox; /* metadb/pg/pool.h */
	struct change_guard *guard; /* metadb/core/change_guard.h; in the request's arena */
	/* For metadb/pg/router.h: */
	bool waits_for_database; /* a request, which waits during a short outage */
	bool may_use_standby;	 /* it changes nothing */
	bool used_standby;	 /* it has read from the standby, so it must not write */
};
/* Returns the running task's caller, which the task may change. It is initially zero. */
struct task_caller *task_caller(void);

/* For the current task only. */
void waiter_init(struct waiter *w);
/* Complete the wait: once, on the loop's thread, from a callback or a task. Never switches to
 * the task. */
void waiter_done(struct waiter *w, int result);

/*
 * Suspend until done, timeout or cancel. If the waiter is done already, it returns the result
 * at once, also in a cancelled task; otherwise a cancelled task gets -ECANCELED at once.
 */
int task_wait(struct waiter *w, const char *what, int64_t timeout_ms) MUST_CHECK;

/*
 * Suspend until done, without timeout or cancel: for operations that cannot be interrupted and
 * end by themselves in bounded time (work on a thread, a COMMIT that was sent).
 */
int task_wait_done(struct waiter *w, const char *what);

/* Sleep; 0, or -ECANCELED. */
int await_sleep(int64_t ms) MUST_CHECK;
/* Let others run for a turn; 0, or -ECANCELED. */
int await_turn(void) MUST_CHECK;

/*
 * The task's current wait and all later ones return -ECANCELED, so the task returns through its
 * normal error paths. Called on the loop's thread. The handle is valid until the task's
 * function returned.
 */
void task_cancel(struct task *t);

#define PARALLEL_MAX 16

/*
 * Calls await_item() for each i below `count`, in up to `width` tasks, with a new arena each
 * time. No call starts after one has failed. Returns the first error once all calls have
 * returned. Canceling the calling task cancels them. The tasks inherit task_caller().
 */
int await_parallel(struct loop *l, const char *name, size_t width, size_t count,
		   int (*await_item)(void *arg, struct arena *a, size_t i),
		   void *arg) MUST_CHECK;

/* Number of live tasks, and their limit (default 16,000: each has two mappings, and
 * vm.max_map_count limits those). */
size_t task_count(void);
void task_set_limit(size_t max);

/* One line a task: name, request id, what it waits for, since how many ms. */
void task_dump(FILE *out, int64_t now_ms);

/* Free the stacks that are kept for reuse. No task may be alive. */
void task_shutdown(void);
