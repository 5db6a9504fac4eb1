/* gateway/registry/range.h: which texts are ranges, and what they mean for a size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/registry/range.h"

static void range_cases(void **)
{
	static const struct {
		const char *text;
		int64_t size;
		enum range_kind kind;
		int64_t first, last;
	} cases[] = {
		{"bytes=0-0", 10, RANGE_PART, 0, 0},
		{"bytes=2-5", 10, RANGE_PART, 2, 5},
		{"bytes=2-", 10, RANGE_PART, 2, 9},
		{"bytes=2-99", 10, RANGE_PART, 2, 9},
		{"bytes=-3", 10, RANGE_PART, 7, 9},
		{"bytes=-99", 10, RANGE_PART, 0, 9},
		{"Bytes= 2-5 ", 10, RANGE_PART, 2, 5},
		{"bytes=10-", 10, RANGE_UNSATISFIABLE, 0, 0},
		{"bytes=-0", 10, RANGE_UNSATISFIABLE, 0, 0},
		{"bytes=0-", 0, RANGE_UNSATISFIABLE, 0, 0},
		{"bytes=5-2", 10, RANGE_UNSATISFIABLE, 0, 0},
		{"bytes=0-8,3-4", 10, RANGE_WHOLE, 0, 0}, /* more than all of it */
		{"bytes=0-1,", 10, RANGE_WHOLE, 0, 0},
		{"bytes=0-1,x", 10, RANGE_WHOLE, 0, 0},
		{"bytes=10-,2-5", 10, RANGE_PART, 2, 5},
		{"bytes=9-3, 10-11", 10, RANGE_UNSATISFIABLE, 0, 0},
		{"bytes=", 10, RANGE_WHOLE, 0, 0},
		{"bytes=-", 10, RANGE_WHOLE, 0, 0},
		{"bytes=a-b", 10, RANGE_WHOLE, 0, 0},
		{"items=0-1", 10, RANGE_WHOLE, 0, 0},
		{"bytes=99999999999999999999-", 10, RANGE_WHOLE, 0, 0},
		{"bytes=0-99999999999999999999", 10, RANGE_WHOLE, 0, 0},
		{"", 10, RANGE_WHOLE, 0, 0},
	};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(cases); i++) {
		struct range_set set;
		enum range_kind kind;

		kind = range_parse(a, cases[i].text, strlen(cases[i].text), cases[i].size,
				   &set);
		if (kind != cases[i].kind)
			fail_msg("'%s': kind %d", cases[i].text, kind);
		if (kind != RANGE_PART)
			continue;
		assert_int_equal(set.count, 1);
		assert_int_equal(set.part[0].first, cases[i].first);
		assert_int_equal(set.part[0].last, cases[i].last);
	}
	arena_free(a);
}

static void several_ranges(void **)
{
	static const struct byte_range wanted[] = {{8, 9}, {0, 1}, {7, 9}};
	static const char text[] = "bytes=8-99 , 0-1,20-,-3";
	char most[16 * 1001] = "bytes=0-0";
	struct arena *a = arena_new();
	struct range_set set;

	assert_int_equal(range_parse(a, text, strlen(text), 10, &set), RANGE_PART);
	assert_int_equal(set.count, 3);
	for (int i = 0; i < 3; i++) {
		assert_int_equal(set.part[i].first, wanted[i].first);
		assert_int_equal(set.part[i].last, wanted[i].last);
	}
	for (int i = 1; i <= 1000; i++)
		snprintf(most + strlen(most), 16, ",%d-%d", i, i);
	assert_int_equal(range_parse(a, most, strlen(most), 2000, &set), RANGE_WHOLE);
	*strrchr(most, ',') = '\0';
	assert_int_equal(range_parse(a, most, strlen(most), 2000, &set), RANGE_PART);
	assert_int_equal(set.count, 1000);
	assert_int_equal(set.part[999].first, 999);
	arena_free(a);
}

static void content_range_cases(void **)
{
	static const char *const good[] = {"3-7",	  "bytes 3-7/10", "bytes=3-7/*",
					   "bytes 3-7/*", " 3-7 ",	  "bytes 3-7"};
	static const char *const bad[] = {"",
					  "3",
					  "3-",
					  "-7",
					  "7-3",
					  "3-7/7",
					  "3-7/x",
					  "3-7x",
					  "a-b",
					  "bytes */10",
					  "3-99999999999999999999",
					  "0x3-7"};
	struct byte_range r;

	for (size_t i = 0; i < countof(good); i++) {
		assert_int_equal(content_range_parse(good[i], strlen(good[i]), &r), 0);
		assert_int_equal(r.first, 3);
		assert_int_equal(r.last, 7);
	}
	for (size_t i = 0; i < countof(bad); i++) {
		if (content_range_parse(bad[i], strlen(bad[i]), &r) != ERR_SYNTAX)
			fail_msg("'%s' was accepted", bad[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(range_cases),
		cmocka_unit_test(several_ranges),
		cmocka_unit_test(content_range_cases),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
