/* proto/model/version_order.h: version tags sort in the order that users expect. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/model/version_order.h"

static const char *const rising[] = {
	"",	    "edge",	 "latest",  "v",	  "0",
	"0.1",	    "00.1",	 "1-alpha", "1",	  "1.9",
	"1.10-rc2", "1.10-rc10", "1.10",    "v1.10",	  "1.10-1",
	"1.10-2",   "1.10.0",	 "1.10.1",  "V1.10.1",	  "2",
	"3",	    "9.9",	 "10",	    "2026.01.31", "123456789012345678901234567890",
};

static void assert_rising(int (*compare)(const char *, const char *), const char *const *tag,
			  size_t count)
{
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < count; k++) {
			int order = compare(tag[i], tag[k]);

			if ((order > 0) - (order < 0) != (i > k) - (i < k))
				fail_msg("%s and %s: %d", tag[i], tag[k], order);
		}
}

static void every_pair_of_examples_is_ordered(void **)
{
	assert_rising(version_order, rising, countof(rising));
}

static void prereleases_precede_releases_and_variants(void **)
{
	static const char *const tags[] = {
		"1.1.1",      "1.1.1a",	    "v1.30.3-rc1-k3s1", "v1.30.3-k3s1",
		"3.13.0a6",   "3.13.0b1",   "3.13.0rc1-slim",	"3.13.0rc1",
		"3.13.0-rc2", "3.13.0.rc3", "3.13.0-slim",	"3.13.0",
	};

	assert_rising(version_order, tags, countof(tags));
}

static void semver_precedence(void **)
{
	static const char *const tags[] = {
		"latest",	 "1.9.0_z",	 "1.10.0",	 "2.0.0-2",    "2.0.0-10_b",
		"2.0.0-10.1",	 "2.0.0-1a",	 "2.0.0-RC",	 "2.0.0-main", "2.0.0-main.9",
		"2.0.0-main.10", "2.0.0-main.x", "2.0.0-main-x", "2.0.0-rc10", "2.0.0-rc9",
		"2.0.0_1",	 "v2.0.1",	 "2.1",		 "10.0.0",
	};

	assert_rising(semver_order, tags, countof(tags));
	assert_int_equal(semver_order("1.0.0_b2c3d4e", "1.0.0"), 0);
	assert_int_equal(semver_order("1.0.0-rc.1_a.1", "1.0.0-rc.1_a.2"), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_pair_of_examples_is_ordered),
		cmocka_unit_test(prereleases_precede_releases_and_variants),
		cmocka_unit_test(semver_precedence),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
