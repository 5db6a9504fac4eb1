/* Parsing of the `traceparent` header. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway/text/traceparent.h"

#define TRACE  "4bf92f3577b34da6a3ce929d0e0e4736"
#define PARENT "00f067aa0ba902b7"

static void test_valid_header_is_parsed(void **)
{
	static const char *const texts[] = {
		"00-" TRACE "-" PARENT "-01",
		"01-" TRACE "-" PARENT "-00",
		"01-" TRACE "-" PARENT "-00-of-later-versions",
	};
	struct traceparent t;

	for (size_t i = 0; i < countof(texts); i++) {
		assert_true(traceparent_parse(texts[i], &t));
		assert_string_equal(t.trace_id, TRACE);
		assert_string_equal(t.parent_id, PARENT);
	}
}

static void test_invalid_header_is_ignored(void **)
{
	static const char *const texts[] = {
		"",
		"00",
		"00-" TRACE,
		"00-" TRACE "-" PARENT,
		"00-" TRACE "-" PARENT "-1",
		"00-" TRACE "-" PARENT "-01-more",
		"00-" TRACE "-" PARENT "-0g",
		"ff-" TRACE "-" PARENT "-01",
		"00-" TRACE "0-" PARENT "-01",
		"00-4BF92F3577B34DA6A3CE929D0E0E4736-" PARENT "-01",
		"00-00000000000000000000000000000000-" PARENT "-01",
		"00-" TRACE "-0000000000000000-01",
		"00-" TRACE "\" x=\"-" PARENT "-01",
	};
	struct traceparent t;

	assert_false(traceparent_parse(NULL, &t));
	for (size_t i = 0; i < countof(texts); i++)
		assert_false(traceparent_parse(texts[i], &t));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_valid_header_is_parsed),
		cmocka_unit_test(test_invalid_header_is_ignored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
