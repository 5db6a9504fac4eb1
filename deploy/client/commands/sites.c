/* `packhouse site`: the registered second sites. */
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

#define SITES "admin/sites"

static const char *as_state(const json_t *silent)
{
	return json_is_true(silent) ? "silent" : "ok";
}

static const char *as_lag(const json_t *seconds)
{
	return json_is_integer(seconds) ? format("%ss", as_text(seconds)) : "unknown";
}

void site_list(void)
{
	show_list(member(get(SITES), "sites"),
		  COLUMNS(COLUMN("NAME", "name"), {"STATE", "silent", as_state},
			  COLUMN("LAST-REPORT", "reported_at"),
			  {"LAG", "lag_seconds", as_lag}));
}

void site_remove(void)
{
	const char *path;
	json_t *sites = member(get(SITES), "sites"), *site;
	size_t i;

	json_array_foreach(sites, i, site) {
		if (!equal(string_at(site, "name"), operand(0)))
			continue;
		path = format(SITES "/%s", encoded(operand(0)));
		rehearse("DELETE", path, NULL);
		confirm(site,
			"Cleanup will no longer wait for the pull counts of the site %s.%s",
			operand(0),
			json_is_true(member(site, "silent"))
				? ""
				: " It will register again unless its gateways are stopped.");
		show_result(request("DELETE", path, NULL), "removed the site %s", operand(0));
		return;
	}
	fail("there is no site %s; `packhouse site list` shows the names", operand(0));
}
