/* A normalized DN is its own normal form, and an escaped value cannot change a filter. */
#include <stdint.h>
#include <string.h>

#include "metadb/directory/syntax.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new();
	const char *text = arena_memdup(a, data, size);
	const char *dn = directory_dn_normalize(a, text);
	const char *escaped = directory_filter_escape(a, text);
	struct directory_address address;
	struct directory_range range;

	if (dn != NULL) {
		const char *again = directory_dn_normalize(a, dn);

		assert(again != NULL && strcmp(dn, again) == 0);
	}
	assert(strpbrk(escaped, "*()") == NULL);
	assert(directory_filter_enclosed(arena_printf(a, "(uid=%s)", escaped)));
	if (directory_filter_enclosed(text))
		assert(text[strlen(text) - 1] == ')');
	if (directory_url_parse(text, &address))
		assert(strstr(text, address.host) != NULL && address.port[0] > '0');
	if (directory_range_parse(text, &range))
		assert(range.first >= 0 && (range.next == 0 || range.next > range.first));
	if (directory_time_parse(text, &(time_t){}))
		assert(strlen(text) > 10);
	arena_free(a);
	return 0;
}
