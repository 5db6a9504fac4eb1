/* gateway/text/etag.h: which headers name the digest that is served. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway/text/etag.h"

static const char digest[] = "sha256:ab";

static void lists(void **)
{
	static const char *const yes[] = {
		"\"sha256:ab\"", "W/\"sha256:ab\"",	 "*",
		" * ",		 "\"x\", \"sha256:ab\"", "\"x\",W/\"sha256:ab\" ",
	};
	static const char *const no[] = {
		"",
		"\"\"",
		"sha256:ab",
		"\"sha256:ab",
		"\"sha256:abc\"",
		"\"sha256\"",
		"w/\"sha256:ab\"",
		"\"x\"",
		"x \"sha256:ab\"",
		"*x",
		"*, \"x\"",
	};

	assert_false(etag_listed(NULL, digest));
	for (size_t i = 0; i < countof(yes); i++)
		if (!etag_listed(yes[i], digest))
			fail_msg("%s does not match", yes[i]);
	for (size_t i = 0; i < countof(no); i++)
		if (etag_listed(no[i], digest))
			fail_msg("%s matches", no[i]);
}

/* To be compared where the change is made. */
static void lists_for_writers(void **)
{
	static const char *const bad[] = {
		"",	   "sha256:ab", "*, \"x\"",    "\"x",	"\"x\"y",	  ", ",
		"x \"y\"", "W/*",	"\"x\";\"y\"", "\"*\"", "\"x\", W/\"*\"", "\"\xff\""};
	struct arena *a = arena_new();
	const char *const *list;
	size_t count;

	assert_int_equal(etag_list(a, " * ", true, &list, &count), 0);
	assert_int_equal(count, 1);
	assert_string_equal(list[0], "*");
	for (int strong = 0; strong < 2; strong++) {
		assert_int_equal(
			etag_list(a, "W/\"x\" , \"sha256:ab\",\"\"", strong, &list, &count), 0);
		assert_int_equal(count, strong ? 2 : 3);
		assert_string_equal(list[count - 2], digest);
		assert_string_equal(list[count - 1], "");
	}
	for (size_t i = 0; i < countof(bad); i++)
		if (etag_list(a, bad[i], true, &list, &count) == 0)
			fail_msg("%s is taken", bad[i]);
	arena_free(a);
}

static void one_strong_tag(void **)
{
	static const char *const no[] = {
		"",
		"*",
		"W/\"sha256:ab\"",
		"\"x\"",
		"\"sha256:ab\", \"x\"",
		"\"sha256:ab",
		"sha256:ab",
		"Sat, 29 Oct 1994 19:43:31 GMT",
	};

	assert_true(etag_is("\"sha256:ab\"", digest));
	assert_true(etag_is(" \"sha256:ab\" ", digest));
	for (size_t i = 0; i < countof(no); i++)
		if (etag_is(no[i], digest))
			fail_msg("%s matches", no[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lists),
		cmocka_unit_test(lists_for_writers),
		cmocka_unit_test(one_strong_tag),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
