/* The text of a search: each part comes from the text, and the name is a prefix of the words.
 */
#include <assert.h>
#include <string.h>

#include "gateway/api/packages/search_text.h"

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
	struct arena *a = arena_new();
	const char *text = arena_memdup(a, data, size);
	struct search_text parts = search_text_parse(a, text, "example.org");

	assert(strstr(text, parts.words) != NULL && strstr(text, parts.version) != NULL);
	assert(strncmp(parts.words, parts.name, strlen(parts.name)) == 0);
	arena_free(a);
	return 0;
}
