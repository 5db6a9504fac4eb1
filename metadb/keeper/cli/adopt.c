/* The subcommand adopt: an operator confirms, after a restore or a failover, that this
 * PostgreSQL is the authoritative one. That also settles which registry uses the bucket. */
#include <stdio.h>
#include <stdlib.h>

#include "metadb/cluster/collect.h"
#include "metadb/keeper/cli/commands.h"
#include "metadb/objects/writer.h"
#include "proto/settings/settings.h"
#include "storage/bucket/config.h"

/*
 * Waits until the keeper's watch shows whether another registry uses the bucket. Returns
 * ERR_CONFLICT if one does. If the bucket is unreachable, only the database is adopted.
 */
static int await_adopt(struct metadb *db, bool take_over)
{
	struct server_position none = {0};
	struct writer_wait wait = {0};
	struct writer_state first, now;
	struct server_status server;
	int rc;

	if (!bucket_writable())
		return await_writer_choose(db, false);
	if ((rc = await_server_status(db, &none, &server)) < 0 ||
	    (rc = await_writer_state(db, &first)) < 0)
		return rc;
	if (server.adopted && first.rival == RIVAL_NONE && !first.marker_foreign)
		return 0;
	for (now = first; !(take_over ? now.watched : now.quiet);) {
		if (now.rival_seen != first.rival_seen && !take_over)
			return ERR_CONFLICT;
		rc = await_writer_wait(&wait, &now);
		if (rc == 0 && !take_over) {
			fputs("no keeper is watching the bucket, so only the "
			      "database is adopted\n",
			      stderr);
			return await_cluster_adopt(db);
		}
		if (rc == 0)
			break;
		if (rc < 0 || (rc = await_writer_state(db, &now)) < 0)
			return rc;
	}
	return await_writer_choose(db, true);
}

int await_adopt_command(struct invocation *in)
{
	int rc = await_adopt(in->db, command_switch(in, "--take-over"));

	if (rc == ERR_CONFLICT)
		return command_fail(
			in, EXIT_FAILURE,
			"another registry is running with the "
			"bucket %s, so nothing was changed. If this registry is a copy, set "
			"bucket.read_only here and repeat the command. To make it the "
			"bucket's writer, stop the other registry permanently and repeat the "
			"command, or specify --take-over, which makes the other registry "
			"reject pushes",
			settings()->bucket_url);
	if (rc < 0)
		return rc;
	puts(rc == 1 ? "adopted: writes are enabled, and the keeper is checking "
		       "all partitions against this database"
		     : "nothing to do: this database is already adopted");
	return EXIT_SUCCESS;
}
