/* The `bucket` subcommand: the common setup of its actions, `test` and `own`. */
#include "metadb/cli/bucket.h"

#include <inttypes.h>
#include <string.h>

#include "metadb/cluster/collect.h"
#include "metadb/keeper/bucket/watch.h"
#include "metadb/objects/adoption.h"
#include "metadb/objects/checks.h"
#include "metadb/transfer/copy.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/utf8.h"
#include "proto/settings/settings.h"
#include "storage/bucket/probe.h"

constexpr int STATEMENT_MS = 600000;
constexpr int ADOPTED_SAMPLE = 8;
constexpr int OPTIONAL_DATABASE_MS = 5000;

int bucket_command_fail(const struct bucket_command *c, int status, const char *fmt, ...)
{
	va_list args;

	fflush(stdout);
	va_start(args, fmt);
	fprintf(stderr, "packhouse-metadb: bucket %s: %s\n", c->options->word[0],
		arena_vprintf(c->arena, fmt, args));
	va_end(args);
	return status;
}

void bucket_command_print(const struct bucket_command *c, json_t *json, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	if (c->options->json) {
		json_dumpf(json, stdout, JSON_COMPACT);
		putchar('\n');
	} else {
		vprintf(fmt, args);
	}
	va_end(args);
	json_decref(json);
}

const char *bucket_printable(struct arena *a, const char *text)
{
	size_t len = strlen(text), size = len * ESCAPE_MAX + 1;
	char *out = arena_alloc(a, size);

	escape_line(out, size, text, len);
	return out;
}

int bucket_command_unconfigured(const struct bucket_command *c)
{
	return bucket_command_fail(c, BUCKET_EXIT_FAILED,
				   "no bucket is configured; set bucket.url");
}

int bucket_command_require_writable(const struct bucket_command *c)
{
	if (bucket_writable())
		return 0;
	return bucket_command_fail(
		c, BUCKET_EXIT_FINDINGS,
		"the bucket cannot be changed while bucket.read_only is set");
}

/* Checks the marker without writing to the database. */
static int await_inspect_marker(struct bucket_command *c, struct transfer *t,
				struct marker *out)
{
	struct bucket_identity ours;
	int rc = await_bucket_identity(c->db, c->arena, settings()->bucket_url, NULL, NULL,
				       false, &ours);

	return rc < 0 ? rc : await_marker_inspect(t, c->arena, &ours, out, &c->error);
}

int await_require_marker(struct bucket_command *c, bool create, struct marker *out)
{
	struct transfer t = {.loop = c->loop, .db = c->db, .bucket = c->bucket};
	int rc = c->on_standby ? await_inspect_marker(c, &t, out)
			       : await_marker_read(&t, create, out, &c->error);

	if (rc == ERR_NOT_FOUND || rc == ERR_CONFLICT)
		return bucket_command_fail(c, BUCKET_EXIT_FINDINGS, "%s", c->error.reason);
	if (rc == 0)
		c->error = (struct bucket_error){};
	return rc;
}

/* Waits while the keeper's watch may still lead to the permission. */
static int await_require_writer(struct bucket_command *c, bool create, bool deletes)
{
	struct transfer t = {.loop = c->loop, .db = c->db, .bucket = c->bucket};
	struct writer_wait wait = {};
	struct writer_watch w = {};
	struct marker marker;
	int rc;

	do {
		if ((rc = await_require_marker(c, create, &marker)) != 0 ||
		    (rc = await_writer_check(&t, &marker, false, &w, &c->error)) < 0)
			return rc;
		c->error = (struct bucket_error){};
		if (w.state.rival == RIVAL_HOLDS ||
		    (w.state.rival != RIVAL_NONE && (deletes || !w.ours || !w.adopted)))
			return bucket_command_fail(c, BUCKET_EXIT_FINDINGS, "%s",
						   rival_text(w.state.rival));
		if (!w.adopted)
			return ERR_NOT_ADOPTED;
		if (deletes ? w.state.sole : w.ours || w.holds)
			return 0;
	} while ((rc = await_writer_wait(&wait, &w.state)) == 1);
	if (rc < 0)
		return rc;
	return bucket_command_fail(
		c, BUCKET_EXIT_FINDINGS,
		"no keeper has confirmed that only this registry uses the bucket; "
		"check that a keeper is running, and see `packhouse bucket status`");
}

int await_require_authority(struct bucket_command *c, bool create)
{
	struct server_position none = {};
	struct server_status server;
	struct marker marker;
	int rc;

	if (bucket_writable())
		return await_require_writer(c, create, false);
	if ((rc = await_require_marker(c, create, &marker)) != 0)
		return rc;
	rc = await_server_status(c->db, &none, &server);
	return rc < 0 ? rc : server.adopted ? 0 : ERR_NOT_ADOPTED;
}

int await_require_sole_use(struct bucket_command *c)
{
	int rc = bucket_command_require_writable(c);

	return rc != 0 ? rc : await_require_writer(c, false, true);
}

int await_audit_action(struct bucket_command *c, const char *action, int64_t objects, int rc)
{
	int recorded = objects > 0 ? await_objects_record(c->db, action, objects) : 0;

	if (recorded == 0)
		return rc;
	return bucket_command_fail(c, rc != 0 ? rc : BUCKET_EXIT_FAILED,
				   "changed %" PRId64
				   " objects, but cannot write the audit log: %s",
				   objects, metadb_error_text(c->db, recorded));
}

int await_next_page(struct bucket_command *c, struct bucket_listing *l)
{
	struct arena *a;
	int rc;

	if (l->arena != NULL && l->page.next == NULL)
		return 0;
	a = arena_new();
	rc = await_bucket_list(c->bucket, a, l->prefix, l->page.next, &l->page, &c->error);
	bucket_listing_end(l);
	l->arena = a;
	return rc < 0 ? rc : 1;
}

void bucket_listing_end(struct bucket_listing *l)
{
	if (l->arena != NULL)
		arena_free(l->arena);
}

/* Returns false if no database shows which marker the bucket must have. */
static bool await_test_marker(struct bucket_command *c, struct bucket_probe *probe)
{
	struct transfer t = {.loop = c->loop, .db = c->db, .bucket = c->bucket};
	struct bucket_identity ours;
	int rc;

	if (c->db == NULL || await_bucket_identity(c->db, c->arena, settings()->bucket_url,
						   NULL, NULL, false, &ours) < 0)
		return false;
	rc = await_marker_inspect(&t, c->arena, &ours, &(struct marker){}, &c->error);
	if (rc == 0)
		probe->checks++;
	else
		probe->findings[probe->count++] = (struct bucket_finding){
			rc == ERR_NOT_FOUND  ? "missing_marker"
			: rc == ERR_CONFLICT ? "wrong_marker"
					     : "request_failed",
			"get", c->error.code, c->error.reason,
			"The registry cannot use this location without its marker. To move the "
			"registry, first copy the whole prefix."};
	return true;
}

/*
 * Adopted objects are outside the prefix, so a copy of it lacks them. Their keys sort first.
 * One readable object suffices: a lost layer must not prevent changes of the settings.
 */
static void await_test_adopted(struct bucket_command *c, struct bucket_probe *probe)
{
	struct object_row *rows;
	struct bucket_object object;
	int count = await_object_rows(c->db, c->arena, "", ADOPTED_SAMPLE, &rows), rc = 0;

	for (int i = 0; i < count && rows[i].key[0] == '/'; i++)
		if (rows[i].expected && (rc = await_bucket_head(c->bucket, rows[i].key, &object,
								&c->error)) != ERR_NOT_FOUND)
			break;
	if (rc < 0)
		probe->findings[probe->count++] = (struct bucket_finding){
			"adopted_unreadable", "head", c->error.code, c->error.reason,
			arena_printf(
				c->arena,
				"Layers from `import --in-place` are outside the "
				"registry's prefix. One of them is %s. If this bucket does not "
				"have these layers, copy them to it under the same object "
				"keys. Allow reading the directory that contains them.",
				bucket_printable(c->arena, rows[0].key + 1))};
}

/* Prints the findings unless the output is JSON, and returns them as a JSON array. */
static json_t *report_findings(const struct bucket_command *c, const char *label,
			       const struct bucket_finding *findings, size_t count)
{
	json_t *list = json_array();

	for (const struct bucket_finding *f = findings; f < findings + count; f++) {
		json_array_append_new(list,
				      json_pack("{s:s, s:s, s:s, s:s, s:s}", "name", f->name,
						"request", f->request, "code", f->code,
						"message", f->message, "hint", f->hint));
		if (!c->options->json)
			printf("%-8s %s: %s\n         %s\n", label, f->name, f->message,
			       f->hint);
	}
	return list;
}

int await_test_bucket(struct bucket_command *c)
{
	struct bucket_probe probe;
	json_t *findings, *warnings;
	bool marker_checked;
	int rc = await_bucket_probe(c->bucket, c->arena, OBJECT_PART_SIZE, &probe);

	if (rc < 0)
		return rc;
	marker_checked = probe.count == 0 && await_test_marker(c, &probe);
	if (probe.count == 0 && !marker_checked && !c->options->json)
		puts("the marker was not checked, because the database is not available");
	if (marker_checked && probe.count == 0)
		await_test_adopted(c, &probe);
	warnings = report_findings(c, "warning", &probe.warning, probe.warning.name != NULL);
	findings = report_findings(c, "FINDING", probe.findings, probe.count);
	bucket_command_print(
		c,
		json_pack("{s:s, s:b, s:b, s:I, s:o, s:o}", "url", settings()->bucket_url,
			  "clean", probe.count == 0, "marker_checked", marker_checked, "checks",
			  (json_int_t)probe.checks, "findings", findings, "warnings", warnings),
		"%s: checks passed: %zu, findings: %zu\n", settings()->bucket_url, probe.checks,
		probe.count);
	return probe.unreachable ? BUCKET_EXIT_FAILED : probe.count > 0;
}

struct job {
	const struct command *action;
	struct bucket_command command;
	bool ended;
	int status;
};

static void TASK_ENTRY job_main(void *arg)
{
	struct job *job = arg;
	struct bucket_command *c = &job->command;
	int rc;

	if (c->bucket == NULL && !(job->action->flags & BUCKET_OPTIONAL))
		rc = bucket_command_unconfigured(c);
	else
		rc = job->action->await_bucket(c);
	if (rc == ERR_NOT_ADOPTED)
		rc = bucket_command_fail(
			c, BUCKET_EXIT_FINDINGS,
			"the database was restored or replaced; if it is the right "
			"one, confirm it with `packhouse adopt`");
	else if (rc < 0)
		rc = bucket_command_fail(c, BUCKET_EXIT_FAILED, "%s",
					 *c->error.reason ? c->error.reason
							  : metadb_error_text(c->db, rc));
	job->status = rc;
	job->ended = true;
}

int keeper_bucket(struct invocation *in)
{
	const char **operands = in->args.operands;
	struct bucket_options o = {
		.word = {in->action, operands[0], operands[0] != NULL ? operands[1] : NULL},
		.timeout = command_option(in, "--timeout"),
		.json = command_switch(in, "--json"),
		.yes = command_switch(in, "--yes"),
		.read = command_switch(in, "--read"),
		.record = command_switch(in, "--record"),
	};
	struct job job = {.action = in->command,
			  .command = {.options = &o, .arena = in->arena}};
	struct bucket_command *c = &job.command;
	bool optional = (in->command->flags & DATABASE_OPTIONAL) && *settings()->database_url;
	struct metadb_options options;

	log_open("metadb", LOG_ERROR);
	metrics_setup(1);
	c->loop = loop_new();
	c->bucket = bucket_new(c->loop, BUCKET_IN_KEEPER);
	if ((in->command->flags & NEEDS_DATABASE) || optional) {
		metadb_options_load_command(&options, "packhouse-metadb bucket");
		options.timeout_ms = optional ? OPTIONAL_DATABASE_MS : STATEMENT_MS;
		if (optional)
			options.connect_timeout_ms = OPTIONAL_DATABASE_MS;
		c->on_standby = (in->command->flags & READS_SITE_STANDBY) &&
				*settings()->site_name && *settings()->database_standby_url;
		if (c->on_standby)
			options.url = command_standby_url(in);
		c->db = metadb_open(c->loop, &options);
	}
	if (task_spawn(c->loop, "bucket", NULL, job_main, &job) == NULL)
		fatal("cannot start a task");
	while (!job.ended)
		loop_turn(c->loop, 1000);
	if (c->db != NULL)
		metadb_close(c->db);
	bucket_free(c->bucket);
	loop_free(c->loop);
	return fflush(stdout) == 0 && !ferror(stdout) ? job.status : BUCKET_EXIT_FAILED;
}

/* Takes over the adopted objects of a registry that has been shut down. */
int await_own(struct bucket_command *c)
{
	int64_t count;
	int rc = bucket_command_require_writable(c);

	if (rc == 0)
		rc = await_require_authority(c, false);
	if (rc != 0)
		return rc;
	if (!c->options->yes)
		return bucket_command_fail(
			c, BUCKET_EXIT_FINDINGS,
			"after this command, Packhouse will delete the unused objects "
			"from `import --in-place`. First shut down the "
			"registry that you imported from, then confirm with --yes");
	rc = await_objects_own(c->db, &count);
	rc = await_audit_action(c, "bucket.own", count, rc);
	if (rc == 0)
		bucket_command_print(
			c, json_pack("{s:I}", "owned", (json_int_t)count),
			"imported objects that this registry now owns: %" PRId64 "\n", count);
	return rc;
}
