/* `packhouse audit`. */
#include <time.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static const char *as_time(const json_t *ms)
{
	return format_time((time_t)(json_integer_value(ms) / 1000));
}

/* The entry's `data` as KEY=VALUE pairs, with names in place of IDs. */
static const char *as_details(const json_t *entry)
{
	const char *text = "", *key;
	json_t *value;

	json_object_foreach(member(entry, "data"), key, value) {
		const json_t *name = equal(key, "team")
					     ? member(entry, "data.slug")
					     : json_object_get(member(entry, "names"), key);
		const char *shown = equal(key, "digest") ? as_short_digest(value)
				    : json_is_object(value)
					    ? as_json(value)
					    : as_text(name != NULL ? name : value);

		if (*shown != '\0' && !equal(key, "slug"))
			text = format("%s%s%s=%s", text, *text != '\0' ? " " : "", key, shown);
	}
	return text;
}

void audit_list(void)
{
	const char *scope = reads_site() ? "admin" : "user";
	const char *path =
		format("%s/audit-log", operand(0) != NULL ? org_path(operand(0)) : scope);

	show_list(get_all(with_query(path, "phrase", option("--search"))),
		  COLUMNS({"TIME", "@timestamp", as_time}, COLUMN("ACTOR", "actor"),
			  COLUMN("ACTION", "action"), COLUMN("ORGANIZATION", "org"),
			  COLUMN("USER", "user"), COLUMN("PACKAGE", "package"),
			  {"DETAILS", "", as_details}));
}
