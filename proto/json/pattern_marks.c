/* Adds and removes the marks of package patterns, for the gateway and the client. */
#include "proto/json/pattern_marks.h"

#include <stdcountof.h>
#include <string.h>

static void collect(const json_t *object, json_t *found)
{
	static const char *const lists[] = {"packages", "delay_tags", "protect", "fixed_tags"};

	json_array_append(found, json_object_get(object, "pattern"));
	for (size_t i = 0; i < countof(lists); i++)
		json_array_extend(found, json_object_get(object, lists[i]));
}

json_t *patterns_in(const json_t *document)
{
	json_t *found = json_array(), *one;
	size_t i;

	collect(document, found);
	json_array_foreach(json_object_get(document, "rules"), i, one)
		collect(one, found);
	json_array_foreach(json_object_get(document, "exceptions"), i, one)
		collect(one, found);
	return found;
}

/* The mark follows the ! of an exclusion. */
static bool replace_start(json_t *pattern, const char *from, const char *to)
{
	const char *text = json_string_value(pattern) ?: "";
	int excludes = *text == '!';
	json_t *changed;

	if (strncmp(text + excludes, from, strlen(from)) != 0)
		return false;
	changed = json_sprintf("%.*s%s%s", excludes, text, to, text + excludes + strlen(from));
	json_string_set(pattern, json_string_value(changed));
	json_decref(changed);
	return true;
}

void pattern_mark(json_t *pattern)
{
	replace_start(pattern, "", "./");
}

bool pattern_unmark(json_t *pattern)
{
	return replace_start(pattern, "./", "");
}
