/*
 * The scanner's readers of tool output. What they accept can be sent to the registry: it is
 * valid JSON without NUL characters, and every component has a name and a list of findings.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/scanner/scan/diff_ids.h"
#include "deploy/scanner/scan/findings.h"
#include "deploy/scanner/scan/records.h"
#include "deploy/scanner/tool_output.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void assert_can_be_sent(struct arena *a, const json_t *value)
{
	char *text = canonical_json(value);

	assert(json_equal(value, arena_own_json(a, json_loads(text, 0, NULL))));
	free(text);
}

static void read_as_syft(struct arena *a, struct slice text)
{
	struct syft_report r;
	json_t *component, *document;
	size_t i;

	if (records_from_syft(a, text, &r) != NULL)
		return;
	assert_can_be_sent(a, r.distro);
	assert_can_be_sent(a, r.components);
	assert_can_be_sent(a, r.unreadable_paths);
	json_array_foreach(r.components, i, component)
		assert(*text_member(json_object_get(component, "record"), "name") != '\0');
	document = records_to_syft(a, r.distro, r.components);
	assert(json_array_size(json_object_get(document, "artifacts")) >=
	       json_array_size(r.components));
}

static void read_as_grype(struct arena *a, struct slice text)
{
	json_t *components = arena_own_json(a, json_pack("[{}, {}]")), *component, *finding;
	json_t *distro;
	size_t i, j;

	if (findings_from_grype(a, text, components, &distro) != NULL)
		return;
	assert_can_be_sent(a, components);
	json_array_foreach(components, i, component) {
		assert(json_is_array(json_object_get(component, "findings")));
		json_array_foreach(json_object_get(component, "findings"), j, finding)
			assert(*text_member(finding, "id") != '\0' &&
			       *text_member(finding, "severity") != '\0');
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = {(const char *)data, size};
	struct arena *a = arena_new();
	const char *line = error_line(a, text);
	json_t *diff_ids;

	assert(utf8_valid(line) && strlen(line) < 512 && strpbrk(line, "\n\033") == NULL);
	read_as_syft(a, text);
	read_as_grype(a, text);
	if (diff_ids_from_config(a, text, &diff_ids) == NULL)
		assert(diff_ids == NULL || json_array_size(diff_ids) > 0);
	arena_free(a);
	return 0;
}
