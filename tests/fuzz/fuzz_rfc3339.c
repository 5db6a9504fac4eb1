/* Times: an accepted one in UTC is formatted as the same text, so nothing was normalized. */
#include <assert.h>
#include <string.h>
#include <time.h>

#include "proto/base/arena.h"
#include "proto/base/rfc3339.h"

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
	struct arena *a = arena_new();
	const char *text = arena_memdup(a, data, size);
	int64_t seconds;
	char again[32];
	struct tm tm;

	if (rfc3339_parse(text, &seconds) == 0) {
		size_t length = strftime(again, sizeof(again), "%Y-%m-%dT%H:%M:%S",
					 gmtime_r(&(time_t){seconds}, &tm));

		assert(seconds > -86400);
		if (strchr(text, 'Z') != NULL && strstr(text, ":60") == NULL)
			assert(strncmp(text, again, length) == 0);
	}
	arena_free(a);
	return 0;
}
