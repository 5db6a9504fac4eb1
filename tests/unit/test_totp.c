/* gateway/identity/totp.h, with the SHA-1 test vectors of RFC 6238, appendix B. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway/identity/totp.h"

#define SECRET "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ" /* 12345678901234567890 */

static void vectors_match_in_adjacent_steps_only(void **)
{
	/* The last six of the eight digits. */
	static const struct {
		int64_t time;
		const char *code;
	} vectors[] = {{59, "287082"},	       {1111111109, "081804"}, {1111111111, "050471"},
		       {1234567890, "005924"}, {2000000000, "279037"}, {20000000000, "353130"}};

	for (size_t i = 0; i < countof(vectors); i++) {
		int64_t time = vectors[i].time;

		for (int64_t skew = time < 60 ? -30 : -60; skew <= 60; skew += 30)
			assert_int_equal(totp_find_step(SECRET, vectors[i].code, time + skew),
					 skew == -60 || skew == 60 ? 0 : time / 30);
	}
}

static void malformed_input_never_matches(void **)
{
	assert_int_equal(totp_find_step(SECRET, "2870820", 59), 0);
	assert_int_equal(totp_find_step(SECRET, "28708", 59), 0);
	assert_int_equal(totp_find_step(SECRET "=", "287082", 59), 0);
	assert_int_equal(totp_find_step("", "287082", 59), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(vectors_match_in_adjacent_steps_only),
		cmocka_unit_test(malformed_input_never_matches),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
