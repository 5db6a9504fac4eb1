/*
 * Processes of every release report their details as text, so the values are recovered from it
 * with the templates in detail_table.h.
 */
#include "metadb/problems/detail.h"

#include <stdcountof.h>
#include <string.h>

static const struct {
	const char *code, *text;
} templates[] = {
#include "metadb/problems/detail_table.h"
};

/* A parameter ends where the literal after it first occurs; the last literal ends the text. */
static bool match(const char *pattern, const char *text, json_t *params)
{
	size_t len = strcspn(pattern, "{");

	json_object_clear(params);
	if (strncmp(pattern, text, len) != 0)
		return false;
	for (pattern += len, text += len; *pattern != '\0'; pattern += len) {
		const char *name = pattern + 1, *end = text;

		pattern = strchr(name, '}') + 1;
		len = strcspn(pattern, "{");
		if (pattern[len] == '\0' && strlen(text) > len)
			end += strlen(text) - len;
		if ((end = memmem(end, strlen(end), pattern, len)) == NULL)
			return false;
		if (*name != '}')
			json_object_setn_new(params, name, strcspn(name, "}"),
					     json_stringn(text, (size_t)(end - text)));
		text = end + len;
	}
	return *text == '\0';
}

json_t *problem_detail_parse(const char *problem, const char *detail)
{
	const char *colon = strstr(detail, ": "); /* may follow the reporter's name */
	json_t *params = json_object();

	for (size_t i = 0; i < countof(templates); i++) {
		if (strncmp(templates[i].code, problem, strlen(problem)) != 0)
			continue;
		if (!match(templates[i].text, detail, params)) {
			if (colon == NULL || !match(templates[i].text, colon + 2, params))
				continue;
			json_object_set_new(params, "process",
					    json_stringn(detail, (size_t)(colon - detail)));
		}
		return json_pack("{s:s, s:o}", "message_code", templates[i].code,
				 "message_params", params);
	}
	json_object_clear(params);
	return params;
}
