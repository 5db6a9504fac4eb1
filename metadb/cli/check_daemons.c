/*
 * The subcommand check-daemons, with which the chart refuses values that remove storage daemons
 * too early. It runs before the migration, so its queries must work with every released schema.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cli/commands.h"
#include "metadb/cluster/layout.h"
#include "metadb/core/query.h"
#include "proto/settings/deployment.h"
#include "proto/settings/settings.h"

static bool is_listed(const char *list, const char *name)
{
	for (size_t len; *list != '\0'; list += len + (list[len] == ',')) {
		len = strcspn(list, ",");
		if (len == strlen(name) && strncmp(list, name, len) == 0)
			return true;
	}
	return false;
}

static void read_bytes(void *out, struct pg_rows *r, int row)
{
	*(struct slice *)out = pg_bytes(r, row, 0);
}

/* Returns ERR_NOT_FOUND for a new database. */
static int await_map(const struct invocation *in, struct cluster_map *map)
{
	struct slice parts;
	int rc = await_db_yes(in->db, DB_READ("SELECT to_regclass('cluster_map') IS NOT NULL"),
			      ERR_NOT_FOUND);

	if (rc >= 0)
		rc = await_db_row(
			in->db, in->arena,
			DB_READ("SELECT parts FROM cluster_map ORDER BY epoch DESC LIMIT 1"),
			read_bytes, &parts);
	return rc < 0 ? rc : map_decode(parts.data, parts.len, 1, map);
}

/*
 * Appends the omitted daemons that hold partitions, or are active and may receive some. A
 * daemon that is neither deployed nor named like a pod of the chart is not the chart's to
 * remove.
 */
static int await_daemons_in_use(const struct invocation *in, const char *deployed,
				const char **names)
{
	struct layout layout = {};
	json_t *rows = NULL, *row;
	size_t i;
	int rc = await_map(in, &layout.map);

	if (rc >= 0)
		rc = await_db_objects(
			in->db, in->arena,
			DB_READ("SELECT id, name, (to_jsonb(n) ->> 'state')::int = $1 active "
				"FROM node n WHERE retired_at IS NULL ORDER BY name",
				(int)NODE_ACTIVE),
			&rows);
	json_array_foreach(rows, i, row) {
		const char *name = row_text(row, "name");

		if (!is_listed(settings()->cluster_daemons, name) &&
		    (is_listed(deployed, name) || strstr(name, "-storage-") != NULL) &&
		    (row_bool(row, "active") ||
		     layout_places(&layout, (uint16_t)row_int(row, "id")) > 0))
			*names = arena_printf(in->arena, "%s %s", *names, name);
	}
	layout_fini(&layout);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* An upgrade that removes no daemon must work during an outage, because it may end it. */
static int check_without_database(const struct invocation *in, const char *deployed,
				  const char *error)
{
	char *rest = arena_strdup(in->arena, deployed), *name;

	while ((name = strsep(&rest, ",")) != NULL)
		if (*name != '\0' && !is_listed(settings()->cluster_daemons, name))
			return command_fail(
				in, EXIT_FAILURE,
				"this change would remove %s, and it is unknown whether that "
				"daemon holds partitions, because the database cannot be read "
				"(%s). Keep the current storage.replicas, storage.zones and "
				"fullnameOverride",
				name, error);
	printf("the storage daemons were not compared with the database: %s\n", error);
	return EXIT_SUCCESS;
}

int await_check_daemons(struct invocation *in)
{
	const char *deployed = in->args.operands[0] ?: "", *names = "";
	int rc = await_daemons_in_use(in, deployed, &names);

	if (rc < 0)
		return check_without_database(in, deployed, metadb_error_text(in->db, rc));
	if (*names == '\0')
		return EXIT_SUCCESS;
	return command_fail(
		in, EXIT_FAILURE,
		"this change would remove storage daemons that hold or are receiving data. "
		"Keep the current storage.replicas, storage.zones and fullnameOverride, or "
		"move the data to the other daemons first:\n  %s\n"
		"If this was a rollback, Helm now blocks upgrades until you roll back to the "
		"revision that `helm history` lists as deployed.",
		command_in_form(in->arena, deployment_form(),
				arena_printf(in->arena, "nodes remove%s --wait", names)));
}
