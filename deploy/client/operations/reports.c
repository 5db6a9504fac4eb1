/* `packhouse jobs` and `packhouse settings`: what the registry's processes report. */
#include <stdlib.h>
#include <string.h>

#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

static const char *as_error(const json_t *error)
{
	return json_is_object(error)
		       ? format("%s, %s: %s", text_at(error, "at"), text_at(error, "keeper"),
				text_at(error, "message"))
		       : "";
}

void command_jobs(void)
{
	json_t *report = get("manage/v1/jobs");

	if (option("--json") != NULL) {
		print_json(report);
		return;
	}
	print_table(member(report, "jobs"),
		    COLUMNS(COLUMN("JOB", "name"), COLUMN("STATE", "state"),
			    {"LAST-SUCCESS", "last_success_at", as_time_or_never},
			    COLUMN("BACKLOG", "backlog"),
			    {"LAST-ERROR", "last_error", as_error}));
	if (json_integer_value(member(report, "keepers_without_report")) > 0)
		notice("keepers that are starting are not included");
	else if (json_array_size(member(report, "keepers")) == 0)
		notice("no keeper is running");
}

/* Adds the process to the row of each of its settings. `rows` maps "KEY VALUE" to a row. */
static void add_settings(json_t *rows, const json_t *process)
{
	const char *kind = text_at(process, "kind"), *name = text_at(process, "name"), *key;
	json_t *value;

	if (equal(kind, "keeper") || equal(name, kind))
		name = format("%s@%s", kind, text_at(process, "host"));
	if (!json_is_object(member(process, "settings")))
		notice("%s has not reported its settings; it is starting", name);
	json_object_foreach(member(process, "settings"), key, value) {
		const char *id = format("%s %s", key, as_text(value));

		if (json_object_get(rows, id) == NULL)
			json_object_set(
				rows, id,
				pack("{ss sO s[]}", "key", key, "value", value, "processes"));
		json_array_append(member(json_object_get(rows, id), "processes"),
				  pack("s", name));
	}
}

void command_settings(void)
{
	json_t *report = get("manage/v1/settings"), *rows = pack("{}"), *shown = pack("[]"),
	       *item;
	const char *differences = format(",%s,", text_at(report, "differences")), *id;
	const char *prefix = or_else(operand(0), "");
	char *sorted;
	size_t i;

	json_array_foreach(member(report, "processes"), i, item)
		if (!equal(string_at(item, "state"), "silent"))
			add_settings(rows, item);
	sorted = json_dumps(rows, JSON_SORT_KEYS);
	rows = parse_json(sorted, "the settings");
	free(sorted);
	json_object_foreach(rows, id, item) {
		bool differs =
			strstr(differences, format(",%s,", text_at(item, "key"))) != NULL;

		if (strncmp(id, prefix, strlen(prefix)) == 0 &&
		    (differs || option("--differences") == NULL))
			json_array_append(shown, item);
	}
	show_list(shown, COLUMNS(COLUMN("SETTING", "key"), COLUMN("VALUE", "value"),
				 COLUMN("PROCESSES", "processes")));
}
