/*
 * The subcommand promote: makes a second site's standby the database of an ordinary registry.
 *
 *   check the first site ──▶ pg_promote() ──▶ site_promote() ──▶ write the marker
 *
 * Each step is skipped if its result exists, so the command can be repeated, and PostgreSQL may
 * have been promoted by other means. The marker's later adoption stops a first site that
 * returns; see metadb/transfer/README.md.
 *
 * Statements that control the server are sent as reads: they are idempotent, and must run while
 * nothing can commit.
 *
 * Functions return 0, an error code, or an exit status after they have printed the reason.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cli/commands.h"
#include "metadb/cluster/collect.h"
#include "metadb/core/query.h"
#include "metadb/keeper/bucket/incomplete.h"
#include "metadb/keeper/bucket/watch.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/bucket/probe.h"

constexpr int STATEMENT_MS = 600000;
constexpr int WATCH_MAX_MS = 75000; /* a keeper writes the marker every minute */
constexpr int RELOAD_MS = 10000;
constexpr int POLL_MS = 500;

struct promotion {
	struct invocation *in; /* in->db is the first site's primary */
	struct transfer site;  /* this site's database and bucket */
	json_t *state;	       /* see promotion_state() */
	struct marker marker;
	struct bucket_error error;
	bool dry_run, force;
	const char *alive; /* the evidence that the first site is running, or NULL */
};

/* Unlike await_marker_read(), this works on a standby. */
static int await_marker(struct promotion *p, struct marker *out)
{
	struct bucket_identity ours;
	int rc = await_bucket_identity(p->site.db, p->in->arena, settings()->bucket_url, NULL,
				       NULL, false, &ours);

	if (rc < 0)
		return rc;
	*out = (struct marker){};
	snprintf(out->cluster, sizeof(out->cluster), "%s", ours.cluster);
	snprintf(out->id, sizeof(out->id), "%s", ours.marker_id);
	rc = await_marker_inspect(&p->site, p->in->arena, &ours, out, &p->error);
	if (rc == 0)
		p->error = (struct bucket_error){};
	return rc;
}

static void await_check_primary(struct promotion *p)
{
	if (row_bool(p->state, "streams"))
		p->alive = "this site's standby still receives its changes";
	else if (row_bool(p->state, "in_use"))
		p->alive = "a keeper is using the server in database.standby_url";
	else if (await_db_bool(p->in->db,
			       DB_READ("SELECT NOT pg_is_in_recovery() AND extract(epoch FROM "
				       "pg_postmaster_start_time())::text <> $1",
				       row_text(p->state, "started"))) == 1)
		p->alive = "its primary PostgreSQL server responds";
}

/* Tests write access, and makes a live keeper respond. With adoption 0, the claim does not
 * dispute that keeper's right to the bucket. */
static int await_claim(struct promotion *p)
{
	struct marker claim = p->marker;
	const char *token;
	int rc = await_db_text(p->site.db, p->in->arena,
			       DB_READ("SELECT gen_random_uuid()::text"), &token);

	if (rc < 0)
		return rc;
	claim.position = (struct wire_pg_position){};
	snprintf(claim.token, sizeof(claim.token), "%s", token);
	if (await_marker_write(&p->site, BUCKET_CLAIM_KEY, &claim, &p->error) == 0)
		return 0;
	return command_fail(p->in, EXIT_FAILURE,
			    "cannot write to the bucket: %s. Nothing was changed. Give this "
			    "site's credentials the permissions to write (see bucket.md), and "
			    "repeat the command",
			    p->error.reason);
}

/* Only the marker shows a first site that is running, but cut off from this one. */
static int await_check_marker(struct promotion *p, int64_t since_ms)
{
	int64_t wait_ms = row_int(p->state, "watch_ms") * 5 / 4;
	struct marker now;
	int rc;

	if (wait_ms == 0 || wait_ms > WATCH_MAX_MS)
		wait_ms = WATCH_MAX_MS;
	fprintf(stderr,
		"watching the bucket for %" PRId64 " seconds for writes of the first site\n",
		(wait_ms + 999) / 1000);
	do {
		if ((rc = await_sleep(POLL_MS)) < 0 || (rc = await_marker(p, &now)) < 0)
			return rc;
		if (strcmp(now.token, p->marker.token) != 0)
			p->alive = "its keeper still writes to the bucket";
	} while (p->alive == NULL && clock_now_ms() < since_ms + wait_ms);
	return 0;
}

static int await_print_losses(struct promotion *p)
{
	const char *at = row_text(p->state, "replayed_at");

	puts("A promotion loses:");
	if (*at != '\0')
		printf("  all changes that the first site made after %s (%s ago)\n", at,
		       row_text(p->state, "replayed_ago"));
	else
		puts("  all changes that the standby has not received; their age is unknown");
	printf("  uploads in progress: %" PRId64 "\n", row_int(p->state, "uploads"));
	return await_print_incomplete_images(&p->site, &p->error);
}

static int await_checks(struct promotion *p)
{
	int64_t since_ms = clock_now_ms();
	int rc = 0;

	if (!p->force)
		await_check_primary(p);
	if (p->alive == NULL && !p->dry_run) {
		rc = await_claim(p);
		since_ms = clock_now_ms();
	}
	if (rc == 0 && (p->alive == NULL || p->dry_run))
		rc = await_print_losses(p);
	fflush(stdout);
	if (rc == 0 && p->alive == NULL && !p->force)
		rc = await_check_marker(p, since_ms);
	if (rc != 0 || p->alive == NULL)
		return rc;
	return command_fail(p->in, EXIT_FAILURE,
			    "the first site is alive: %s. Nothing was changed. Stop the first "
			    "site and repeat the command, or specify --force",
			    p->alive);
}

static int await_end_recovery(struct promotion *p)
{
	int rc = await_db_bool(p->site.db, DB_READ("SELECT CASE WHEN pg_is_in_recovery() "
						   "THEN pg_promote(true, 480) ELSE true END"));

	if (rc == 1)
		return 0;
	return command_fail(
		p->in, EXIT_FAILURE, "%s",
		rc == 0 ? "PostgreSQL is still replaying changes; repeat the command"
			: "cannot promote PostgreSQL. Promote it with `pg_ctl "
			  "promote` or its cluster manager, and repeat the command");
}

/* A standby inherits synchronous_standby_names from its primary, but not the other standbys. */
static int await_unblock_commits(struct promotion *p)
{
	const struct db_query *hang = DB_READ("SELECT commits_would_hang()");
	struct metadb *db = p->site.db;
	int rc = await_db_bool(db, hang);

	if (rc == 1 &&
	    await_db_exec(db, DB_READ("ALTER SYSTEM SET synchronous_standby_names = ''")) ==
		    0 &&
	    await_db_exec(db, DB_READ("SELECT pg_reload_conf()")) == 0) {
		puts("cleared synchronous_standby_names, because no such standby is connected");
		for (int ms = 0; rc == 1 && ms < RELOAD_MS; ms += POLL_MS)
			rc = await_sleep(POLL_MS) < 0 ? -ECANCELED : await_db_bool(db, hang);
	}
	if (rc != 1)
		return rc;
	return command_fail(p->in, EXIT_FAILURE,
			    "commits would wait for a standby that is not connected. Clear "
			    "synchronous_standby_names on this site's server, and repeat the "
			    "command");
}

/* A keeper would do this too, but the first site may return before one has started. */
static int await_take_marker(struct promotion *p)
{
	struct server_position none = {};
	struct server_status server;
	int rc = await_server_status(p->site.db, &none, &server);

	if (rc < 0 || (int64_t)p->marker.position.adoption >= server.position.adoption ||
	    (rc = await_writer_token(p->site.db, &p->marker)) < 0)
		return rc;
	p->marker.position = (struct wire_pg_position){
		server.position.adoption, server.position.wal_end, server.position.gen};
	return await_marker_write(&p->site, BUCKET_MARKER_KEY, &p->marker, &p->error);
}

static int await_promotion(struct promotion *p)
{
	const struct wire_pg_position *first = &p->marker.position;
	const char *name = settings()->site_name;
	struct metadb *db = p->site.db;
	int rc = await_db_object(db, p->in->arena,
				 DB_READ("SELECT * FROM promotion_state($1)", name), &p->state);

	if (rc < 0)
		return command_fail(p->in, EXIT_FAILURE,
				    "cannot query the server in database.standby_url: %s",
				    metadb_error_text(db, rc));
	if ((rc = await_marker(p, &p->marker)) < 0 ||
	    (!row_bool(p->state, "promoted") && (rc = await_checks(p)) != 0))
		return rc;
	if (p->dry_run) {
		printf("dry run: the site %s %s promoted\n", name,
		       row_bool(p->state, "promoted") ? "is already" : "would be");
		puts("not checked: whether this site's credentials may write to the bucket");
		return 0;
	}
	if ((row_bool(p->state, "in_recovery") && (rc = await_end_recovery(p)) != 0) ||
	    (rc = await_unblock_commits(p)) != 0 ||
	    (rc = await_db_exec(db, DB_WRITE("SELECT site_promote($1, $2, $3)", name,
					     (int64_t)first->adoption, (int64_t)first->gen))) <
		    0 ||
	    (rc = await_take_marker(p)) < 0)
		return rc;
	printf("promoted the site %s; pushes work once it runs a keeper and storage daemons\n",
	       name);
	return 0;
}

int await_promote_command(struct invocation *in)
{
	struct promotion p = {.in = in,
			      .site.loop = in->loop,
			      .dry_run = command_switch(in, "--dry-run"),
			      .force = command_switch(in, "--force")};
	struct metadb_options options;
	int rc;

	if (*settings()->site_name == '\0' || *settings()->database_standby_url == '\0' ||
	    bucket_mode() == BUCKET_NONE)
		return command_fail(in, EXIT_FAILURE,
				    "this is not a second site, which has the settings "
				    "site.name, database.standby_url and bucket.url");
	if (!p.dry_run)
		bucket_allow_promotion();
	if (!p.dry_run && !bucket_writable())
		return command_fail(in, EXIT_FAILURE,
				    "the promoted site must write to its bucket; specify "
				    "--bucket.read_only=false");
	task_caller()->waits_for_database = false; /* a standby rejects replication barriers */
	log_open("metadb", LOG_ERROR); /* the first site is expected to be unreachable */
	metrics_setup(1);
	metadb_options_load_command(&options, "packhouse-metadb promote");
	options.url = command_standby_url(in);
	options.timeout_ms = STATEMENT_MS;
	p.site.db = metadb_open(in->loop, &options);
	p.site.bucket = bucket_new(in->loop, BUCKET_IN_KEEPER);
	rc = await_promotion(&p);
	if (rc < 0)
		rc = command_fail(in, EXIT_FAILURE, "%s",
				  *p.error.reason != '\0' ? p.error.reason
							  : metadb_error_text(p.site.db, rc));
	bucket_free(p.site.bucket);
	metadb_close(p.site.db);
	return rc;
}
