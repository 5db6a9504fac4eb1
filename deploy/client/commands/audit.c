/* `packhouse audit`. */
#include <time.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static const char *as_time(const json_t *ms)
{
	return format_time((time_t)(json_integer_value(ms) / 1000));
}

void audit_list(void)
{
	const char *scope = is_site_admin() ? "admin" : "user";
	const char *path =
		format("%s/audit-log", operand(0) != NULL ? org_path(operand(0)) : scope);

	show_list(get_all(with_query(path, "phrase", option("--search"))),
		  COLUMNS({"TIME", "@timestamp", as_time}, COLUMN("ACTOR", "actor"),
			  COLUMN("ACTION", "action"), COLUMN("ORGANIZATION", "org"),
			  COLUMN("USER", "user"), COLUMN("PACKAGE", "package")));
}
