/* The subcommand migrate. metadb/migrate does the work. */
#include "metadb/migrate/migrate.h"

#include <stdlib.h>

#include "metadb/cli/commands.h"
#include "proto/settings/settings.h"

int keeper_migrate(struct invocation *in)
{
	const char *url = settings()->database_url, *role = settings()->database_serving_role;
	const char *wait = command_option(in, "--wait");
	bool dry_run = command_switch(in, "--dry-run");
	const char *standby = dry_run ? "" : settings()->database_standby_url;
	int64_t ms = 0;
	int rc = wait != NULL ? settings_time(wait, &ms) : 0;

	if (rc == 0 && (wait != NULL || *standby != '\0'))
		rc = schema_wait(url, standby, ms);
	if (rc == 0 && (url = command_primary_url(in, url)) == NULL)
		return EXIT_FAILURE;
	if (rc == 0)
		rc = dry_run ? schema_migrate_plan(url, role, stdout)
			     : schema_migrate(url, role, ms);
	return rc >= 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
