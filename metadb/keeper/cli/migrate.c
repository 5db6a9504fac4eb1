/* The subcommand migrate. metadb/migrate does the work. */
#include "metadb/migrate/migrate.h"

#include <stdlib.h>

#include "metadb/keeper/cli/commands.h"
#include "proto/settings/settings.h"

int keeper_migrate(struct invocation *in)
{
	const char *url = settings()->database_url, *role = settings()->database_serving_role;
	const char *wait = command_option(in, "--wait");
	int64_t ms;
	int rc = 0;

	if (wait != NULL && (rc = settings_time(wait, &ms)) == 0)
		rc = schema_wait(url, ms);
	if (rc == 0)
		rc = command_switch(in, "--dry-run") ? schema_migrate_plan(url, role, stdout)
						     : schema_migrate(url, role);
	return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
