/* The import's parsers: sources, paging links, rate limits, old progress files, and Harbor's
 * patterns and robots. */
#include <assert.h>
#include <string.h>

#include "deploy/client/import/parse.h"
#include "proto/http/headers.h"

#define ORIGIN "https://example.org/"

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);

static void check_record(json_t *record, const char *line)
{
	assert(record == NULL ||
	       json_string_length(json_object_get(record, "scope")) +
			       json_string_length(json_object_get(record, "key")) +
			       json_string_length(json_object_get(record, "value")) + 2 ==
		       strlen(line));
	json_decref(record);
}

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
	struct arena *a = arena_new();
	const char *text = arena_memdup(a, data, size), *link = link_parse_next(a, text);
	const char *url = resolve_link(a, ORIGIN "api", link != NULL ? link : text);
	int delay = parse_delay(text, 1800000000);
	struct source_address address;
	json_t *rows = json_object();

	assert(url == NULL || strncmp(url, ORIGIN, strlen(ORIGIN)) == 0);
	assert(delay >= -1 && delay <= PAUSE_MAX_S);
	if (parse_source(a, text, &address) == NULL)
		assert(strpbrk(address.host, "@/?# ") == NULL &&
		       strpbrk(address.path, "@:?# ") == NULL);
	check_record(parse_tag_record(text), text);
	check_record(parse_change_record(text), text);
	for (int is_path = 0; is_path < 2; is_path++) {
		json_t *patterns = parse_doublestar(a, text, is_path);

		for (size_t i = 0; i < json_array_size(patterns); i++)
			assert(strpbrk(json_string_value(json_array_get(patterns, i)),
				       "!:{[,\\") == NULL);
		json_decref(patterns);
	}
	parse_robot_rows(a, text, rows);
	json_decref(rows);
	arena_free(a);
	return 0;
}
