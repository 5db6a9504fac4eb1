/* The subcommand adopt: an operator confirms, after a restore or a failover, that this
 * PostgreSQL is the authoritative one. That also settles which registry uses the bucket. */
#include <stdio.h>
#include <stdlib.h>

#include "metadb/cli/commands.h"
#include "metadb/cluster/collect.h"
#include "metadb/cluster/layout.h"
#include "metadb/core/primary.h"
#include "metadb/core/query.h"
#include "metadb/keeper/bucket/watch.h"
#include "proto/base/metrics.h"
#include "proto/settings/deployment.h"
#include "proto/settings/settings.h"
#include "storage/bucket/config.h"

#define NOTHING_TO_DO "nothing to do: this database is already adopted"

constexpr int POLL_MS = 200;
constexpr int DAEMONS_MS = 60000;
constexpr int MARK_MS = 10000;
constexpr int KEEPER_MS = 30000;
constexpr int KEEPER_UNADOPTED_MS = 5000; /* writes are failing meanwhile */

static int await_database_time(struct metadb *db, int64_t *ms)
{
	return await_db_int64(db, DB_READ("SELECT (extract(epoch FROM now()) * 1000)::bigint"),
			      ms);
}

/*
 * Only the storage daemons know whether the database is older than their disks. Sets *absent to
 * those that do not report in time. If the database is known to need adoption, any report since
 * PostgreSQL's start suffices, so that a lost host does not delay a failover.
 * deploy/chart/backup.sh gives restored daemons the address below.
 */
static int await_daemons(const struct invocation *in, int64_t timeout_ms, const char **absent)
{
	int64_t since, deadline = clock_now_ms() + timeout_ms;
	int rc = await_database_time(in->db, &since);

	for (bool first = true; rc >= 0; first = false) {
		rc = await_db_text(
			in->db, in->arena,
			DB_READ("SELECT string_agg(name, ', ' ORDER BY name) FROM node "
				"WHERE retired_at IS NULL AND state IN ($2, $3) "
				"AND (control = '127.0.0.1:1' OR seen_at < CASE WHEN adopted() "
				"THEN to_timestamp($1 / 1000.0) "
				"ELSE pg_postmaster_start_time() END)",
				since, (int)NODE_ACTIVE, (int)NODE_DRAINING),
			absent);
		if (rc < 0 || **absent == '\0' || clock_now_ms() > deadline)
			break;
		if (first)
			fprintf(stderr, "waiting for %s to report to a keeper\n", *absent);
		rc = await_sleep(POLL_MS);
	}
	return rc;
}

/* A keeper compares those reports with the database between two of its heartbeats. Returns 1
 * when all have done so. */
static int await_keepers(struct metadb *db)
{
	int rc = await_db_bool(db, DB_READ("SELECT adopted()"));
	int64_t since, deadline = clock_now_ms() + (rc == 1 ? KEEPER_MS : KEEPER_UNADOPTED_MS);

	for (int beat = 0; beat < 2 && rc >= 0; beat++) {
		rc = await_database_time(db, &since);
		while (rc == 0 && clock_now_ms() < deadline && (rc = await_sleep(POLL_MS)) >= 0)
			rc = await_db_bool(db, DB_READ("SELECT min(beat_at) > "
						       "to_timestamp($1 / 1000.0) FROM keeper",
						       since));
	}
	return rc;
}

static int await_probe(const struct invocation *in, bool disputed)
{
	struct transfer t = {.loop = in->loop, .db = in->db};
	int rc;

	metrics_setup(1);
	t.bucket = bucket_new(in->loop, BUCKET_IN_KEEPER);
	rc = await_writer_probe(&t, disputed);
	bucket_free(t.bucket);
	return rc;
}

/*
 * Waits until the keeper's watch shows whether another registry uses the bucket. Returns
 * ERR_CONFLICT if one does, and -EBUSY if there is a sign of one that cannot be checked.
 * Without such a sign or a watch, only the database is adopted.
 */
static int await_adopt(const struct invocation *in, bool take_over)
{
	struct metadb *db = in->db;
	struct server_position none = {};
	struct writer_wait wait = {};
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
			if (now.rival != RIVAL_NONE || now.marker_foreign ||
			    first.marker_foreign)
				return -EBUSY;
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
	if (now.watch_ms == 0 && !take_over &&
	    (rc = await_probe(in, now.rival != RIVAL_NONE)) < 0)
		return rc;
	return await_writer_choose(db, true);
}

/* Counts the webhooks and push rules that a restore has disabled. */
static int await_disabled(struct metadb *db)
{
	return await_db_count(db, DB_READ("SELECT count(*)::int FROM restore_disabled_list()"));
}

static int await_confirm(struct invocation *in)
{
	int disabled = await_disabled(in->db);
	int rc = await_adopt(in, command_switch(in, "--take-over"));
	bool pushes_fail = bucket_mode() == BUCKET_PRIMARY && !bucket_writable();

	if (rc == ERR_CONFLICT)
		return command_fail(
			in, EXIT_FAILURE,
			"another registry is running with the "
			"bucket %s, so nothing was changed. If this registry is a copy, set "
			"bucket.read_only here and repeat the command. To make it the "
			"bucket's writer, stop the other registry permanently and repeat the "
			"command, or specify --take-over, which makes the other registry "
			"reject pushes. If the other registry is a promoted second site, see "
			"\"The way back\" in the manual (high-availability.md) instead",
			settings()->bucket_url);
	if (rc == -EBUSY)
		return command_fail(
			in, EXIT_FAILURE,
			"another registry has used the bucket %s, and it is unknown whether it "
			"still runs, so nothing was changed. Check that a keeper is running "
			"and that `packhouse bucket test` passes. If this registry is a copy, "
			"set bucket.read_only instead. If the other registry has stopped "
			"permanently, you can also specify --take-over",
			settings()->bucket_url);
	if (rc < 0)
		return rc;
	if (rc == 0)
		puts(NOTHING_TO_DO);
	else
		printf("adopted: %sthe keeper is checking all partitions against this "
		       "database\n",
		       pushes_fail ? "" : "writes are enabled, and ");
	if (pushes_fail)
		puts("Pushes still fail, because bucket.mode is primary and "
		     "bucket.read_only is set. If no other registry uses the bucket, unset "
		     "bucket.read_only. In a copy of a registry, set bucket.mode=tier.");
	if (disabled <= 0 || (rc = await_disabled(in->db)) < 0)
		return EXIT_SUCCESS;
	if (rc < disabled)
		puts("Webhooks and push rules are enabled again, except any whose creator has "
		     "lost the required permission.");
	if (rc > 0)
		printf("Webhooks and push rules that remain disabled, because this may be a "
		       "copy: %d. If the original registry no longer runs, run `%s`.\n",
		       rc,
		       command_in_form(in->arena, deployment_form(),
				       "problem fix disabled_by_restore"));
	return EXIT_SUCCESS;
}

/* Returns 1 once a keeper has marked this server as a former primary. No daemon reports to it.
 */
static int await_superseded(struct metadb *db)
{
	int64_t deadline = clock_now_ms() + MARK_MS;
	int rc;

	do
		rc = await_db_bool(db,
				   DB_READ("SELECT superseded_by IS NOT NULL FROM cluster"));
	while (rc == 0 && clock_now_ms() < deadline && (rc = await_sleep(POLL_MS)) >= 0);
	return rc;
}

static int await_discard_newer(struct invocation *in, bool dry_run)
{
	int rc = await_db_bool(in->db, DB_READ("SELECT commits_would_hang()"));

	if (rc < 0)
		return rc;
	if (rc == 1)
		return command_fail(in, EXIT_FAILURE,
				    "this server waits for a synchronous standby, but none "
				    "is connected; reset its synchronous_standby_names "
				    "and repeat the command");
	if (dry_run)
		puts("needs adoption: this database is a former primary");
	else if ((rc = await_confirm(in)) == EXIT_SUCCESS)
		puts("The changes since the failover are discarded. Repeat any revocations.");
	return rc;
}

int await_adopt_command(struct invocation *in)
{
	const char *timeout = command_option(in, "--timeout"), *absent = "";
	bool dry_run = command_switch(in, "--dry-run");
	int64_t timeout_ms = DAEMONS_MS;
	int rc;

	if (timeout != NULL && settings_time(timeout, &timeout_ms) < 0)
		return command_usage_error("--timeout %s: expected a duration, such as 30s",
					   timeout);
	if (command_switch(in, "--discard-newer") && (rc = await_superseded(in->db)) != 0)
		return rc < 0 ? rc : await_discard_newer(in, dry_run);
	if ((rc = await_daemons(in, timeout_ms, &absent)) < 0)
		return rc;
	if (*absent != '\0') {
		command_fail(in, EXIT_FAILURE,
			     "these storage daemons have not reported: %s. Their disks may "
			     "be newer than the database; start them and repeat the command",
			     absent);
		if (dry_run)
			return EXIT_FAILURE;
	}
	if ((rc = await_keepers(in->db)) < 0)
		return rc;
	if (rc == 0)
		fputs("warning: not every keeper has compared the database with the disks\n",
		      stderr);
	/* A keeper may have marked the server during those waits. */
	metadb_verify_primary(in->db);
	if (!dry_run)
		return await_confirm(in);
	if ((rc = await_db_bool(in->db, DB_READ("SELECT adopted()"))) < 0)
		return rc;
	puts(rc == 1 ? NOTHING_TO_DO
		     : "needs adoption: this database was restored or replaced");
	return EXIT_SUCCESS;
}
