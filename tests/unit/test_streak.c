/* When a sequence of failures and successes is reported, and when the report ends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metadb/problems/streak.h"

/* One character is five seconds: x is a failure, o a success, and ! a report. */
static void sequences(void **)
{
	static const struct {
		int64_t max_gap_ms;
		const char *events, *reported;
	} rows[] = {
		/* clang-format off */
		{30000,  "xxxx.......",
			 "..........."},
		{30000,  "xxxxxo...x.",
			 "....!!!!..."},
		{30000,  "xooxooxooxoooooo",
			 "......!!!!!!!!!."},
		{30000,  "xo......xo......xo",
			 ".................."},
		{30000,  "x.......x.......x........o",
			 "................!!!!!!!!!."},
		{180000, "xo......xo......xo...............",
			 "................!!!!!!!!!!!!!!!!."},
		/* clang-format on */
	};
	char text[STREAK_TEXT_MAX];

	for (size_t i = 0; i < countof(rows); i++) {
		struct streak s = {};
		char reported[64] = "";

		for (int64_t t = 0; rows[i].events[t] != '\0'; t++) {
			if (rows[i].events[t] == 'x')
				streak_add_failure(&s, t * 5000, rows[i].max_gap_ms, "", NULL);
			s.succeeded |= rows[i].events[t] == 'o';
			reported[t] =
				streak_describe(&s, t * 5000, "", text) != NULL ? '!' : '.';
		}
		assert_string_equal(reported, rows[i].reported);
	}
}

static void last_error_is_one_line_and_expires(void **)
{
	struct streak s = {};
	char text[STREAK_TEXT_MAX];

	streak_add_failure(&s, 0, 30000, "first", NULL);
	streak_add_failure(&s, 10000, 30000, "second", NULL);
	streak_add_failure(&s, 20000, 30000, "a\x1b", "full");
	assert_string_equal(streak_describe(&s, 23000, "pulls", text),
			    "pulls failed 3 times in the last 23 s, most recently 3 s ago: "
			    "a\\u001b; last database error: full");
	assert_non_null(streak_describe(&s, 19999 + STREAK_IDLE_MS, "", text));
	assert_null(streak_describe(&s, 20000 + STREAK_IDLE_MS, "", text));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sequences),
		cmocka_unit_test(last_error_is_one_line_and_expires),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
