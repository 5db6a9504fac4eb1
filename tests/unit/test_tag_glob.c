/* proto/model/tag_glob.h: matching of tag globs, and their conversion to SQL patterns. */
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/arena.h"
#include "proto/model/tag_glob.h"

static void globs_convert_to_sql_patterns(void **)
{
	static const char *const pair[][2] = {
		{"v?.*", "v_.%"},     {"a_b", "a\\_b"},
		{"latest", "latest"}, {"********", "%%%%%%%%"},
		{"", NULL},	      {"*********", NULL},
		{"50%", NULL},	      {"a b", NULL},
		{"a\\", NULL},	      {"\303\244", NULL},
	};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(pair); i++) {
		const char *like = tag_glob_like(a, pair[i][0]);

		if (pair[i][1] == NULL)
			assert_null(like);
		else
			assert_string_equal(like, pair[i][1]);
	}
	arena_free(a);
}

static bool matches(const char *glob, const char *tag)
{
	struct tag_index index;

	tag_index_init(&index, tag);
	return tag_glob_matches(glob, &index);
}

static void globs_match_tags(void **)
{
	static const struct {
		const char *glob, *tag;
		bool fits;
	} pair[] = {
		{"latest", "latest", true}, {"latest", "latest2", false},
		{"pr-*", "pr-7", true},	    {"pr-*", "pr-", true},
		{"pr-*", "apr-7", false},   {"v?.*", "v1.2.3", true},
		{"v?.*", "v10.2", false},   {"*.*.*", "1.2.3", true},
		{"*.*.*", "1.2", false},    {"*-rc?", "1.0-rc1-rc2", true},
		{"*-rc?", "1.0-rc", false}, {"*", "x", true},
		{"?", "xy", false},	    {"*a*b*", "xxaxxb", true},
		{"*a*b*", "xxbxxa", false}, {"a**", "a", true},
	};

	for (size_t i = 0; i < countof(pair); i++)
		assert_int_equal(matches(pair[i].glob, pair[i].tag), pair[i].fits);
}

/* Each glob is derived from its tag, so that many match and many nearly match. */
static void agrees_with_fnmatch_for_every_length(void **)
{
	int matched = 0;

	srand(1);
	for (int round = 0; round < 20000; round++) {
		char tag[129] = "", glob[2 * sizeof(tag)] = "";
		size_t len = 1 + (size_t)round % 128, n = 0;

		for (size_t i = 0; i < len; i++)
			tag[i] = "aab"[rand() % 3];
		for (size_t i = 0; i <= len; i++) {
			int choice = rand() % 40;

			if (choice < 2) {
				glob[n++] = '*';
				i += (size_t)(rand() % 30);
			}
			if (i < len)
				glob[n++] = (char)(choice == 2	 ? '?'
						   : choice == 3 ? 'b'
								 : tag[i]);
		}
		assert_int_equal(matches(glob, tag), fnmatch(glob, tag, 0) == 0);
		matched += matches(glob, tag);
	}
	assert_in_range(matched, 2000, 18000);
}

static void invalid_tag_lengths_match_nothing(void **)
{
	char tag[130] = "";

	assert_false(matches("*", tag));
	memset(tag, 'a', 129);
	assert_false(matches("*", tag));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(globs_convert_to_sql_patterns),
		cmocka_unit_test(globs_match_tags),
		cmocka_unit_test(agrees_with_fnmatch_for_every_length),
		cmocka_unit_test(invalid_tag_lengths_match_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
