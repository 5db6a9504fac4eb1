/* A marker that is accepted fits into its buffer and is the same after it has been written. */
#include <string.h>

#include "metadb/transfer/marker.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct marker read = {}, again = {};
	char text[MARKER_TEXT_MAX];
	struct slice written;

	if (marker_parse((struct slice){(const char *)data, size}, &read) < 0)
		return 0;
	written = marker_format(&read, text);
	assert(written.len < sizeof(text));
	assert(marker_parse(written, &again) == 0);
	assert(strcmp(read.cluster, again.cluster) == 0 && strcmp(read.id, again.id) == 0);
	assert(strcmp(read.token, again.token) == 0);
	assert(memcmp(&read.position, &again.position, sizeof(read.position)) == 0);
	return 0;
}
