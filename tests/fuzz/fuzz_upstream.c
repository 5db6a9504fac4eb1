/* Headers of other registries yield bounded, printable values, and URLs normalize only once. */
#include <stdint.h>
#include <string.h>

#include "gateway/upstream/list.h"
#include "proto/http/headers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_value(const char *value)
{
	assert(value == NULL || strlen(value) <= CHALLENGE_VALUE_MAX);
	for (; value != NULL && *value != '\0'; value++)
		assert(*value >= ' ' && *value <= '~');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new();
	const char *text = arena_memdup(a, data, size), *next = link_parse_next(a, text);
	struct challenge challenge = {};
	struct upstream_url url, again;
	const char *prefix;
	json_t *page;

	challenge_parse(a, text, &challenge);
	assert(challenge.scheme != SCHEME_BEARER || *challenge.realm != '\0');
	check_value(challenge.realm);
	check_value(challenge.service);
	check_value(challenge.scope);
	if (challenge.scope != NULL)
		assert(strstr(scope_merge(a, "repository:a:pull", challenge.scope),
			      "repository:a:pull") != NULL);
	assert(next == NULL || strstr(text, next) != NULL);
	assert(rate_limit_parse(text) >= -1);
	if (upstream_prefix_parse(a, text, &prefix) == NULL && prefix != NULL)
		assert(*prefix == '/' && strpbrk(prefix, " @?#%\\") == NULL);
	if (upstream_url_parse(a, text, &url) == NULL) {
		check_value(url.url);
		assert(strpbrk(url.url, " @?#\\") == NULL);
		assert(upstream_url_parse(a, url.url, &again) == NULL);
		assert(strcmp(url.url, again.url) == 0);
	}
	if (upstream_page_parse(a, arena_memdup(a, data, size), size, "tags", &page) == 0) {
		const char *key;
		json_t *value;

		json_object_foreach(page, key, value)
			assert(strcmp(key, "tags") == 0 ||
			       json_array_size(value) + json_object_size(value) == 0);
	}
	arena_free(a);
	return 0;
}
