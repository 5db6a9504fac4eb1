/* TOTP secrets and codes, separated by a space: a match is always in an adjacent step. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "gateway/identity/totp.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *code = strndup((const char *)data, size), *secret = strsep(&code, " ");
	int64_t step = totp_find_step(secret, code != NULL ? code : "", 59);

	assert(step >= 0 && step <= 2);
	free(secret);
	return 0;
}
