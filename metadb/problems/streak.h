/*
 * Decides whether an operation keeps failing: it has failed three times, each at least ten
 * seconds after the one before. A burst, such as the restart of a server causes, counts once.
 *
 * Silence does not prove a recovery, because nobody may have tried again. Without a success, a
 * streak therefore lasts for STREAK_IDLE_MS after its last failure. After a success, it ends as
 * soon as the next failure is overdue.
 */
#pragma once

#include <stdint.h>

#define STREAK_IDLE_MS	 600000
#define STREAK_ERROR_MAX 700
#define STREAK_TEXT_MAX	 (STREAK_ERROR_MAX + 200)

/* Initially zero. The times are monotonic. */
struct streak {
	int64_t failures;
	unsigned bursts;
	int64_t first_ms, burst_ms, last_ms;
	int64_t overdue_ms; /* the streak ends then if `succeeded` */
	bool succeeded;	    /* since the last failure; the caller sets it */
	char error[STREAK_ERROR_MAX];
};

/*
 * Failures with a success between them belong to one streak if they are within `max_gap_ms`.
 * `database_error` is the last one that the process has seen, or NULL.
 */
void streak_add_failure(struct streak *s, int64_t now_ms, int64_t max_gap_ms, const char *error,
			const char *database_error);

/* Returns one line about `subject` in `out`, or NULL unless the operation keeps failing. */
const char *streak_describe(const struct streak *s, int64_t now_ms, const char *subject,
			    char out[STREAK_TEXT_MAX]);
