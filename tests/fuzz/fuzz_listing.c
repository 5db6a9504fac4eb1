/* Lists of tags and referrers from other registries. */
#include <stdint.h>
#include <string.h>

#include "gateway/remote/cache/listing.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice body = {(const char *)data, size};
	struct arena *a = arena_new();
	struct tag_listing listing = {.arena = a, .last = "b", .limit = 3};
	struct slice index, filtered;
	int entries = listing_merge_referrers(a, &body, 1, NULL, &index);

	/* A stored list is parsed again for each request. */
	if (entries >= 0) {
		struct digest selected[2];

		assert(listing_select_cosign(index, size % 2, selected, 2) <= (size_t)entries);
		assert(listing_merge_referrers(a, &index, 1, NULL, &filtered) == entries);
		assert(listing_merge_referrers(a, &index, 1, "a/b", &filtered) <= entries);
	}
	for (int page = 0; page < 2 && listing_add_tags(&listing, body) == 0; page++) {
		const char *previous = listing.last;

		assert(listing.tags.count <= listing.limit);
		for (size_t i = 0; i < listing.tags.count; i++) {
			const char *tag = listing.tags.name[i];

			assert(tag_valid(tag, strlen(tag)) && strcmp(previous, tag) < 0);
			previous = tag;
		}
	}
	arena_free(a);
	return 0;
}
