/* json_repair() produces UTF-8 without NULs, and does not change valid JSON. */
#include <jansson.h>
#include <string.h>

#include "metadb/forges/client/json_repair.h"
#include "proto/base/arena.h"
#include "proto/base/utf8.h"

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
	struct arena *a = arena_new();
	char *text = arena_memdup(a, data, size);
	json_t *valid = strlen(text) == size ? json_loadb(text, size, 0, NULL) : NULL;
	size_t len = json_repair(text, size);

	assert(len <= size);
	text[len] = '\0';
	assert(strlen(text) == len && utf8_valid(text));
	assert(valid == NULL || (len == size && memcmp(text, data, size) == 0));
	assert(json_line_deeper_than(text, len, (int)len) == 0);
	assert(valid == NULL || json_line_deeper_than(text, len, 0) > 0);
	json_decref(valid);
	arena_free(a);
	return 0;
}
