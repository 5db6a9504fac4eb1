/*
 * The problems that only this process can see. metadb/problems/reporter.h publishes them.
 * Event loop thread only; no function waits.
 */
#pragma once

#include <stdint.h>

enum problem {
#define PROBLEM(id, ...) PROBLEM_##id,
#include "proto/problems/problem_table.h"
#undef PROBLEM
	PROBLEM_COUNT
};

struct problem_kind {
	const char *code, *severity, *summary, *remedy;
};

extern const struct problem_kind problem_catalog[PROBLEM_COUNT];

#define PROBLEM_DETAILS_MAX 4096 /* bytes; the rest is cut */

/*
 * Reports a problem until a later call clears it with NULL or "". Each line of `details`
 * describes one occurrence. The text is copied, and repeating it is cheap.
 */
void problem_set(enum problem p, const char *details);
/* The same for a failure whose end this process may never see: it is undecided after `ms`. */
void problem_set_for(enum problem p, const char *details, int64_t ms);
/*
 * States that this process has no evidence of the problem, and none of its end. The problem is
 * not listed, but an earlier occurrence is not announced as resolved either.
 */
void problem_set_undecided(enum problem p);
bool problem_is_undecided(enum problem p);

/* NULL if the problem is not set. Valid until the next call for the same problem. */
const char *problem_details(enum problem p);
/* Sets the one function that is called when a problem begins or ends; NULL removes it. */
void problems_watch(void (*on_change)(void *arg), void *arg);
