/* Runs the iterations of a loop in several tasks. */
#pragma once

#include <stddef.h>

#include "proto/async/task.h"

#define PARALLEL_MAX 16

/*
 * Calls await_item() for each i below `count`, in up to `width` tasks, with a new arena each
 * time. No call starts after one has failed. Returns the first error once all calls have
 * returned. Canceling the calling task cancels them. The tasks inherit task_caller().
 */
int await_parallel(struct loop *l, const char *name, size_t width, size_t count,
		   int (*await_item)(void *arg, struct arena *a, size_t i),
		   void *arg) MUST_CHECK;
