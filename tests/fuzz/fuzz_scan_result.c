/*
 * What a scanner reports, as a part and as the end of each type of job. An accepted body
 * becomes JSON without NUL, and the text that users see has no control characters.
 */
#include <assert.h>
#include <jansson.h>
#include <stdint.h>
#include <string.h>

#include "gateway/api/scanner/result.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_escaped(const json_t *value)
{
	for (const char *c = json_string_value(value); c != NULL && *c != '\0'; c++)
		assert((unsigned char)*c >= ' ' && *c != 0x7f);
}

static void check_members(json_t *object)
{
	const char *key;
	json_t *value;

	json_object_foreach(object, key, value)
		check_escaped(value);
}

static void check_finding(json_t *finding)
{
	const char *url = json_string_value(json_object_get(finding, "url"));
	json_t *alias;
	size_t i;

	check_members(finding);
	json_array_foreach(json_object_get(finding, "aliases"), i, alias)
		check_escaped(alias);
	assert(json_string_length(json_object_get(finding, "id")) > 0);
	assert(json_is_integer(json_object_get(finding, "severity")));
	assert(url == NULL || strncmp(url, "http", 4) == 0);
}

static void check_body(struct scan_body body)
{
	json_t *json, *component, *finding;
	size_t i, k;

	assert(body.text != NULL);
	if (body.status != SCAN_BODY_VALID)
		return;
	json = json_loads(body.text, 0, NULL);
	assert(json_is_object(json));
	check_members(json);
	check_members(json_object_get(json, "provenance"));
	json_array_foreach(json_object_get(json, "components"), i, component) {
		check_members(component);
		json_array_foreach(json_object_get(component, "findings"), k, finding)
			check_finding(finding);
	}
	json_decref(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const enum scan_job_type types[] = {SCAN_READ, SCAN_MATCH, SCAN_VERIFY};
	const struct slice text = {(const char *)data, size};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(types); i++) {
		check_body(scan_part_parse(a, types[i], text));
		check_body(scan_finish_parse(a, types[i], text));
	}
	arena_free(a);
	return 0;
}
