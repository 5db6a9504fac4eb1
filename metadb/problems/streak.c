/* Counts the bursts of failures in a streak, and computes when it ends. */
#include "metadb/problems/streak.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "proto/base/log.h"
#include "proto/base/utf8.h"

constexpr int BURSTS = 3;
constexpr int BURST_MS = 10000;
constexpr int QUIET_MS = 20000; /* the shortest time without a failure that ends a streak */

static bool has_ended(const struct streak *s, int64_t now_ms)
{
	return s->failures == 0 ||
	       now_ms >= (s->succeeded ? s->overdue_ms : s->last_ms + STREAK_IDLE_MS);
}

void streak_add_failure(struct streak *s, int64_t now_ms, int64_t max_gap_ms, const char *error,
			const char *database_error)
{
	char text[STREAK_ERROR_MAX];

	if (has_ended(s, now_ms))
		*s = (struct streak){.first_ms = now_ms};
	if (s->failures++ == 0 || now_ms - s->burst_ms >= BURST_MS) {
		s->bursts++;
		s->burst_ms = now_ms;
	}
	if (s->bursts >= BURSTS) {
		int64_t usual_gap_ms = (now_ms - s->first_ms) / (s->bursts - 1);

		max_gap_ms = MIN(max_gap_ms, MAX(QUIET_MS, 2 * usual_gap_ms));
	}
	s->overdue_ms = now_ms + max_gap_ms;
	s->last_ms = now_ms;
	s->succeeded = false;
	snprintf(text, sizeof(text), "%s%s%s", error,
		 database_error != NULL ? "; last database error: " : "",
		 database_error != NULL ? database_error : "");
	redact_tokens(text);
	escape_line(s->error, sizeof(s->error), text, strlen(text));
}

const char *streak_describe(const struct streak *s, int64_t now_ms, const char *subject,
			    char out[STREAK_TEXT_MAX])
{
	if (s->bursts < BURSTS || has_ended(s, now_ms))
		return NULL;
	snprintf(out, STREAK_TEXT_MAX,
		 "%s failed %lld times in the last %lld s, most recently %lld s ago: %s",
		 subject, (long long)s->failures, (long long)(now_ms - s->first_ms) / 1000,
		 (long long)MAX(now_ms - s->last_ms, 0) / 1000, s->error);
	return out;
}
