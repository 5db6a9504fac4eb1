/* gateway/text/gzip.h: Accept-Encoding negotiation and response compression. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <zlib.h>

#include "gateway/text/gzip.h"

static void accept_encoding_is_negotiated(void **)
{
	static const char *const yes[] = {
		"gzip",	       "gzip, deflate, br", "br;q=1.0,GZIP ;q=0.5",
		"*",	       "identity, *;q=0.1", "gzip;q=0.001",
		"*;q=0, gzip", "deflate,gzip;"};
	static const char *const no[] = {
		"",	   "br",     "gzip;q=0", "gzip ; q=0.000", "*, gzip;q=0", "*;q=0.0",
		"gzipped", "x;gzip", "identity", "gzip;Q=0 ",	   ",,"};

	assert_false(gzip_accepted(NULL));
	for (size_t i = 0; i < countof(yes); i++)
		if (!gzip_accepted(yes[i]))
			fail_msg("%s is refused", yes[i]);
	for (size_t i = 0; i < countof(no); i++)
		if (gzip_accepted(no[i]))
			fail_msg("%s is taken", no[i]);
}

static void compressed_output_decompresses(void **)
{
	struct arena *a = arena_new();
	size_t len = GZIP_MAX_BYTES;
	char *text = arena_alloc(a, len), *back = arena_alloc(a, len);
	uint32_t random = 1;
	struct slice packed;
	z_stream z = {};

	for (size_t i = 0; i < len; i++) {
		random = random * 1103515245u + 12345u;
		text[i] = (char)(i < len / 2 ? random >> 24 : 'a');
	}
	assert_int_equal(gzip_compress(a, text, GZIP_MIN_BYTES - 1, &packed), ERR_LIMIT);
	assert_int_equal(gzip_compress(a, text, GZIP_MAX_BYTES + 1, &packed), ERR_LIMIT);
	assert_int_equal(gzip_compress(a, text, len, &packed), 0);
	assert_true(packed.len < len * 3 / 4);
	assert_int_equal(inflateInit2(&z, 15 + 16), Z_OK);
	z.next_in = (unsigned char *)(uintptr_t)packed.data;
	z.avail_in = (unsigned)packed.len;
	z.next_out = (unsigned char *)back;
	z.avail_out = (unsigned)len;
	assert_int_equal(inflate(&z, Z_FINISH), Z_STREAM_END);
	inflateEnd(&z);
	assert_memory_equal(back, text, len);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(accept_encoding_is_negotiated),
					   cmocka_unit_test(compressed_output_decompresses)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
