/* A problem's code, a space, and its detail. Each parameter is a part of the detail. */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/problems/detail.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *detail = strndup((const char *)data, size), *code = strsep(&detail, " ");
	json_t *parsed = detail != NULL ? problem_detail_parse(code, detail) : NULL, *value;
	const char *name;

	json_object_foreach(json_object_get(parsed, "message_params"), name, value)
		assert(strstr(detail, json_string_value(value)) != NULL);
	json_decref(parsed);
	free(code);
	return 0;
}
