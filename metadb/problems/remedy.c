/*
 * A remedy's commands are repeated for each object that the details name. A name that a shell
 * would interpret is not inserted.
 */
#include "metadb/problems/remedy.h"

#include <string.h>

#include "metadb/core/query.h"
#include "proto/settings/deployment.h"

#define PROGRAM	  "packhouse "
#define HOST_ONLY "On a host, "

static const struct {
	const char *metavar, *param;
} sources[] = {{"USERNAME", "usernames"},
	       {"NAME", "name"},
	       {"CLUSTER", "cluster"},
	       {"ID", "id"},
	       {"OWNER", "owner"}};

static const char *insert_names(struct arena *a, const char *command, const json_t *params)
{
	for (size_t i = 0; i < countof(sources); i++) {
		const char *at = strstr(command, sources[i].metavar);
		const char *value =
			json_string_value(json_object_get(params, sources[i].param));
		char name[128];
		int end = 0;

		/* Only the first source is a list, of which the command gets the first name. */
		if (at != NULL && value != NULL &&
		    sscanf(value, "%127[A-Za-z0-9._-]%n", name, &end) == 1 &&
		    (i == 0 || value[end] == '\0') && *name != '-')
			command = arena_printf(a, "%.*s%s%s", (int)(at - command), command,
					       name, at + strlen(sources[i].metavar));
	}
	return command;
}

/* Returns the distinct commands, each in backticks, or "" if this form has none. */
static const char *expand(struct arena *a, const char *command, const json_t *details,
			  bool has_client)
{
	bool as_is = has_client && command_place(command) <= RUNS_ANYWHERE;
	const char *all = "";

	command = command_in_form(a, as_is ? "host" : deployment_form(), command);
	for (size_t i = 0; command != NULL && (i == 0 || i < json_array_size(details)); i++) {
		const json_t *params =
			json_object_get(json_array_get(details, i), "message_params");
		const char *one = arena_printf(a, "`%s`", insert_names(a, command, params));

		if (strstr(all, one) == NULL)
			all = arena_printf(a, "%s%s%s", all, i > 0 ? ", " : "", one);
	}
	return all;
}

void remedy_adapt(json_t *problem, bool has_client)
{
	struct arena *a = arena_new();
	char *rest = arena_strdup(a, row_text(problem, "remedy")), *text = arena_strdup(a, ""),
	     *at;
	json_t *commands = json_object();

	while ((at = strstr(rest, "`" PROGRAM)) != NULL) {
		const char *command, *expanded = "";

		text = arena_printf(a, "%s%.*s", text, (int)(at - rest), rest);
		rest = at + 1;
		command = strsep(&rest, "`");
		if (strstr(text, HOST_ONLY) == NULL || !deployment_in_container())
			expanded = expand(a, command + strlen(PROGRAM),
					  json_object_get(problem, "detail_codes"), has_client);
		json_object_set_new(commands, command, json_string(expanded));
		if (*expanded == '\0' && (at = strrchr(text, '.')) != NULL)
			*at = *rest = '\0'; /* omits this sentence, which is the last */
		text = arena_printf(a, "%s%s", text, expanded);
	}
	json_object_set_new(problem, "remedy", json_sprintf("%s%s", text, rest));
	json_object_set_new(problem, "commands", commands);
	arena_free(a);
}
