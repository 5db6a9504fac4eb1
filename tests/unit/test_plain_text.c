/* Text in the encodings and with the line ends that people save it with. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <stdio.h>
#include <unistd.h>

#include "proto/base/plain_text.h"

#define BYTES(text) text, sizeof(text) - 1

struct sample {
	const char *bytes;
	size_t len;
	const char *wanted; /* text, or a part of the refusal */
};

static int setup(void **state)
{
	*state = arena_new();
	return 0;
}

static int teardown(void **state)
{
	arena_free(*state);
	return 0;
}

static void known_encodings_are_read(void **state)
{
	static const struct sample samples[] = {
		{BYTES(""), ""},
		{BYTES("a = \xc3\xa4\n"), "a = \xc3\xa4\n"},
		{BYTES("\xef\xbb\xbfx"), "x"},
		{BYTES("\xef\xbb\xbf"), ""},
		{BYTES("\xff\xfe"
		       "a\0\xe4\0\xac\x20\n\0"),
		 "a\xc3\xa4\xe2\x82\xac\n"},
		{BYTES("\xfe\xff\0a\0\xe4\x20\xac\0\n"), "a\xc3\xa4\xe2\x82\xac\n"},
		{BYTES("\xff\xfe\x3d\xd8\x33\xdc"), "\xf0\x9f\x90\xb3"},
		{BYTES("\xff\xfe"), ""},
	};

	for (size_t i = 0; i < countof(samples); i++) {
		struct slice out;
		const char *why = NULL;

		assert_int_equal(
			plain_text(*state, samples[i].bytes, samples[i].len, &out, &why), 0);
		assert_int_equal(out.len, strlen(samples[i].wanted));
		assert_memory_equal(out.data, samples[i].wanted, out.len);
	}
}

static void what_is_no_text_is_refused_with_its_cause(void **state)
{
	static const struct sample samples[] = {
		{BYTES("ab\ncd\r\ne\xe9"), "line 3, byte 2: 0xE9 is not UTF-8; save"},
		{BYTES("ab\rc\xc3"), "line 2, byte 2: 0xC3 is not UTF-8"},
		{BYTES("\xef\xbb\xbf\xe9"), "line 1, byte 1: 0xE9 is not UTF-8"},
		{BYTES("abcd\0"), "line 1, byte 5: unexpected NUL byte"},
		{BYTES("a\0b\0"), "the text is UTF-16 without a byte-order mark"},
		{BYTES("\0a\0b"), "the text is UTF-16 without a byte-order mark"},
		{BYTES("a\0\0\0"), "the text is UTF-32 without a byte-order mark"},
		{BYTES("\0\0\0a"), "the text is UTF-32 without a byte-order mark"},
		{BYTES("\xff\xfe\0\0a\0\0\0"), "the text is UTF-32; save"},
		{BYTES("\0\0\xfe\xff\0\0\0a"), "the text is UTF-32; save"},
		{BYTES("\xff\xfe"
		       "a\0b"),
		 "line 1, byte 2: invalid UTF-16 character"},
		{BYTES("\xff\xfe\n\0\x3d\xd8"), "line 2, byte 1: invalid UTF-16 character"},
		{BYTES("\xff\xfe\x3d\xd8"
		       "a\0"),
		 "invalid UTF-16 character"},
		{BYTES("\xff\xfe\x33\xdc"), "invalid UTF-16 character"},
		{BYTES("\xff\xfe"
		       "a\0\0\0"),
		 "invalid UTF-16 character"},
	};

	for (size_t i = 0; i < countof(samples); i++) {
		struct slice out;
		const char *why = NULL;

		assert_int_equal(
			plain_text(*state, samples[i].bytes, samples[i].len, &out, &why),
			ERR_SYNTAX);
		if (strstr(why, samples[i].wanted) == NULL)
			fail_msg("%zu: %s", i, why);
	}
}

static int read_back(struct arena *a, const char *bytes, size_t len, size_t max,
		     struct slice *out, const char **why)
{
	char path[] = "/tmp/packhouse-text-XXXXXX";
	int fd = mkstemp(path);
	int rc;

	assert_true(fd >= 0);
	assert_int_equal(write(fd, bytes, len), len);
	close(fd);
	rc = plain_text_file(a, path, max, out, why);
	unlink(path);
	return rc;
}

static void files_have_one_kind_of_line_end(void **state)
{
	struct slice out;
	const char *why;

	assert_int_equal(read_back(*state,
				   BYTES("\xef\xbb\xbf"
					 "a\r\nb\rc\n\r\nd\r"),
				   100, &out, &why),
			 0);
	assert_string_equal(out.data, "a\nb\nc\n\nd\n");
	assert_int_equal(out.len, 9);
	assert_int_equal(read_back(*state, BYTES("\xfe\xff\0a\0\r\0\n\0b"), 100, &out, &why),
			 0);
	assert_string_equal(out.data, "a\nb");
}

static void files_have_a_bound(void **state)
{
	size_t len = 300000;
	char *bytes = xmalloc(len);
	struct slice out;
	const char *why;

	memset(bytes, 'x', len);
	assert_int_equal(read_back(*state, bytes, len, len, &out, &why), 0);
	assert_int_equal(out.len, len);
	assert_int_equal(strlen(out.data), len);
	assert_int_equal(read_back(*state, bytes, len, len - 1, &out, &why), ERR_LIMIT);
	assert_string_equal(why, "the file is larger than 299999 bytes");
	assert_int_equal(read_back(*state, bytes, 10, 10, &out, &why), 0);
	assert_int_equal(read_back(*state, bytes, 11, 10, &out, &why), ERR_LIMIT);
	assert_int_equal(plain_text_file(*state, "/tmp", 10, &out, &why), -EISDIR);
	assert_int_equal(plain_text_file(*state, "/no/such", 10, &out, &why), -ENOENT);
	free(bytes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(known_encodings_are_read, setup, teardown),
		cmocka_unit_test_setup_teardown(what_is_no_text_is_refused_with_its_cause,
						setup, teardown),
		cmocka_unit_test_setup_teardown(files_have_one_kind_of_line_end, setup,
						teardown),
		cmocka_unit_test_setup_teardown(files_have_a_bound, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
