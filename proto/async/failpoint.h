/*
 * Failpoints: named points in the code at which a test can pause, kill or mislead a process.
 * failpoint_table.h lists them.
 *
 * Only builds for tests have them (the kinds dev, asan, tsan and coverage define
 * PACKHOUSE_FAILPOINTS); in all others both functions are an inline 0. They do nothing until
 * the environment variable PACKHOUSE_FAILPOINTS names a folder. A process that reaches a point
 * looks there for a file with the point's name, which has one line:
 *
 *   ACTION [once] [by PROCESS]      PROCESS: storage-2, or gateway-1 for all of its workers
 *
 *   mark           goes on
 *   pause          waits until the file is removed, at most FAILPOINT_PAUSE_MS
 *   crash          kills itself with SIGKILL
 *   write PATH     tries to write, truncate and delete the file and to create PATH.new, and
 *                  logs what succeeded
 *   error CODE     the point returns CODE, a code of err.h; the table says where that counts
 *
 * `once`: the first process to arrive renames the file to NAME.taken, and a pause ends when
 * that is removed. Each arrival appends a line "PID PROCESS REQUEST" to NAME.reached.
 */
#pragma once

#include "proto/base/err.h"

#define FAILPOINT_PAUSE_MS 300000

/* clang-format off */
#define FAILPOINT(id, name, help) FP_##id,
enum failpoint {
#include "proto/async/failpoint_table.h"
	FAILPOINTS
};
#undef FAILPOINT
/* clang-format on */

#ifdef PACKHOUSE_FAILPOINTS
/* A pause blocks this thread: for other threads, during starts, and where the loop may stand
 * still. */
int failpoint(enum failpoint where);
/* A pause suspends this task only. Also -ECANCELED. */
int await_failpoint(enum failpoint where);
#else
static inline int failpoint(enum failpoint)
{
	return 0;
}

static inline int await_failpoint(enum failpoint)
{
	return 0;
}
#endif
