/* JSON log lines: strings, numbers, escaping and truncation. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/log.h"

static void check(const char *line, const char *fmt, const char *wanted)
{
	char out[512];
	size_t len = log_json(line, strlen(line), fmt, out, sizeof(out));

	out[len] = '\0';
	assert_string_equal(out, wanted);
}

static void test_fields_become_json_members(void **)
{
	check("ts=2026-01-02T03:04:05.678Z level=info msg=\"segment sealed\" segment=17 id=42",
	      "segment=%llu id=%s",
	      "{\"ts\":\"2026-01-02T03:04:05.678Z\",\"level\":\"info\","
	      "\"msg\":\"segment sealed\",\"segment\":17,\"id\":\"42\"}");
	check("msg=\"x\" live=3 lag=0.5 hex=ff last=-1", "live=%zu lag=%.1f hex=%x last=%lld",
	      "{\"msg\":\"x\",\"live\":3,\"lag\":0.5,\"hex\":\"ff\",\"last\":-1}");
	check("msg=\"x\" why=no room left=1", "why=%s left=%d",
	      "{\"msg\":\"x\",\"why\":\"no room\",\"left\":1}");
	check("msg=\"fatal\" out of memory", "%s",
	      "{\"msg\":\"fatal\",\"text\":\"out of memory\"}");
	check("msg=\"x\"", NULL, "{\"msg\":\"x\"}");
}

/* What clients send comes out as the same text, whatever it is. */
static void test_strings_are_escaped(void **)
{
	static const char text[] = "a\"b\\ c=d\n\x01\xff\xc3\xa4";
	char quoted[64], line[128];

	snprintf(line, sizeof(line), "path=%s n=1",
		 log_quote(quoted, sizeof(quoted), text, sizeof(text) - 1));
	check(line, "path=%s n=%d",
	      "{\"path\":\"a\\\"b\\\\ c=d\\u000a\\u0001\\u00ff\xc3\xa4\",\"n\":1}");
	check("why=a\tb\"c", "why=%s", "{\"why\":\"a\\u0009b\\\"c\"}");
}

/* At any size it is an object of whole pairs. */
static void test_long_lines_are_truncated(void **)
{
	static const char line[] = "a=\"one\" b=\"two \\\"x\\\"\" c=\"three";
	char out[64];

	for (size_t size = 2; size < sizeof(out); size++) {
		size_t len = log_json(line, strlen(line), NULL, out, size);

		assert_true(len >= 2 && len <= size);
		assert_true(out[0] == '{' && out[len - 1] == '}');
		assert_true(len == 2 || out[len - 2] == '"');
	}
	check(line, NULL, "{\"a\":\"one\",\"b\":\"two \\\"x\\\"\",\"c\":\"three\"}");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_fields_become_json_members),
		cmocka_unit_test(test_strings_are_escaped),
		cmocka_unit_test(test_long_lines_are_truncated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
