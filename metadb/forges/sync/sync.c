/*
 * The subcommand sync. It first reads the whole document with the desired state, then compares
 * and changes one organization after the other. Each change is a transaction of its own, so the
 * command may be interrupted at any time and run again.
 */
#include "metadb/forges/sync/sync.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/accounts/accounts.h"
#include "metadb/forges/sync/forge_sync.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/plain_text.h"
#include "proto/base/utf8.h"
#include "proto/json/json_text.h"
#include "proto/model/name.h"
#include "proto/settings/settings.h"

#define TOKEN_VARIABLE	 "PACKHOUSE_SYNC_TOKEN"
constexpr int RESULT_LINES_MAX = 1000;
constexpr int RESULT_LINE_MAX = 512;

/* The part of the command that needs the database runs as a task on its own event loop. */
struct job {
	struct sync *s;
	int (*await_run)(struct sync *);
	bool ended;
	int rc;
};

static void TASK_ENTRY job_main(void *arg)
{
	struct job *e = arg;

	e->rc = e->await_run(e->s);
	e->ended = true;
}

static int with_database(struct sync *s, int (*await_run)(struct sync *))
{
	struct job e = {.s = s, .await_run = await_run};
	struct metadb_options options;
	struct loop *loop = loop_new();

	metadb_options_load_command(&options, "packhouse-metadb sync");
	s->outgoing = outgoing_new(loop);
	s->db = metadb_open(loop, &options);
	if (task_spawn(loop, "sync", NULL, job_main, &e) == NULL)
		fatal("cannot start a task");
	while (!e.ended)
		loop_turn(loop, 1000);
	metadb_close(s->db);
	outgoing_free(s->outgoing);
	loop_free(loop);
	return e.rc;
}

/* Takes over `value`. What exceeds the limit is only counted. */
static void add_result(struct sync *s, const char *list, json_t *value)
{
	json_t *values = json_object_get(s->result, list);
	json_t *omitted = json_object_get(s->result, "omitted");

	if (json_array_size(values) < RESULT_LINES_MAX)
		json_array_append(values, value);
	else
		json_integer_set(omitted, json_integer_value(omitted) + 1);
	json_decref(value);
}

static void add_line(struct sync *s, const char *list, const char *text)
{
	char line[RESULT_LINE_MAX];

	escape_line(line, sizeof(line), text, strlen(text));
	add_result(s, list, json_string(line));
}

void sync_print(struct sync *s, const char *fmt, ...)
{
	struct arena *a = arena_new();
	va_list args;

	va_start(args, fmt);
	if (s->result != NULL)
		add_line(s, "output", arena_vprintf(a, fmt, args));
	else
		puts(arena_vprintf(a, fmt, args));
	va_end(args);
	arena_free(a);
}

static int complain(struct sync *s, const char *what, const char *why)
{
	if (s->result != NULL)
		add_line(s, "errors", arena_printf(s->arena, "%s: %s", what, why));
	else
		fprintf(stderr, "packhouse-metadb: sync: %s: %s\n", what, why);
	return -EINVAL;
}

static int await_apply(struct sync *s)
{
	const char *only = s->options->organization;
	bool found = only == NULL;
	int rc = await_sync_resolve_names(s);

	for (size_t i = 0; i < s->wanted.organizations && rc == 0; i++) {
		if (only != NULL && strcmp(s->wanted.organization[i].login, only) != 0)
			continue;
		found = true;
		rc = await_sync_organization(s, &s->wanted.organization[i]);
	}
	return rc == 0 && !found ? ERR_NOT_FOUND : rc;
}

static int use(struct sync *s, const char *where, const json_t *document)
{
	const char *why;

	if (wanted_read(s->arena, document, &s->wanted, &why) < 0)
		return complain(s, where, why);
	if (*s->wanted.unknown != '\0')
		fprintf(stderr, "packhouse-metadb: sync: %s:\n%s", where, s->wanted.unknown);
	return 0;
}

static int gather_file(struct sync *s)
{
	const char *path = s->options->file, *why;
	struct slice text;
	json_t *document;

	if (plain_text_file(s->arena, path, SYNC_FILE_MAX, &text, &why) < 0)
		return complain(s, path, why);
	if (json_text_parse(s->arena, text, JSON_REJECT_DUPLICATES, &document, &why) < 0)
		return complain(s, path, why);
	return use(s, path, document);
}

/* From the file, or the environment; *out NULL when there is none. */
static int read_token(struct sync *s, const char **out)
{
	const char *path = s->options->token_file, *why;
	int rc = 0;

	*out = getenv(TOKEN_VARIABLE);
	if (path != NULL)
		rc = forge_token_read(s->arena, path, out, &why);
	else if (*out != NULL)
		rc = forge_token_check(s->arena, *out, out, &why);
	return rc < 0 ? complain(s, path == NULL ? TOKEN_VARIABLE : path, why) : 0;
}

static int await_gather_from(struct sync *s, struct fetch *f, json_t *organizations)
{
	int rc = 0;

	for (size_t i = 0; i < s->logins && rc == 0; i++) {
		rc = await_forge_import(f, s->arena, s->login[i], organizations);
		if (rc == ERR_NOT_FOUND && s->options->organization == NULL) {
			sync_report(s, SYNC_SKIP, "organization %s: not found in the API",
				    s->login[i]);
			rc = 0;
		}
	}
	return rc < 0 ? complain(s, s->options->url, fetch_error(f)) : 0;
}

static int await_gather_api(struct sync *s)
{
	json_t *organizations = json_array(), *document;
	const char *token;
	struct fetch *f;
	int rc = read_token(s, &token);

	if (rc == 0 && s->options->organization != NULL) {
		s->login = arena_alloc(s->arena, sizeof(*s->login));
		s->login[s->logins++] = s->options->organization;
	} else if (rc == 0) {
		rc = await_organization_logins(s->db, s->arena, &s->login, &s->logins);
		if (rc < 0)
			rc = complain(s, "listing organizations", err_text(rc));
	}
	if (rc < 0) {
		json_decref(organizations);
		return rc;
	}
	f = fetch_open(s->outgoing, s->options->url, token, OUTGOING_ANY_NETWORK);
	fetch_wait_for_limits(f);
	rc = await_gather_from(s, f, organizations);
	fetch_close(f);
	document = json_pack("{s:i, s:o}", "format", 1, "organizations", organizations);
	if (rc == 0)
		wanted_read_api(s->arena, document, &s->wanted);
	json_decref(document);
	return rc;
}

/* The document is all that it prints. */
static int export(struct sync *s)
{
	int rc = with_database(s, await_sync_export);

	if (rc < 0)
		complain(s, rc == ERR_NOT_FOUND ? s->options->organization : "database error",
			 rc == ERR_NOT_FOUND ? "there is no such organization" : err_text(rc));
	return rc;
}

/* Makes what is here like the document. */
static int import(struct sync *s)
{
	const struct sync_options *o = s->options;
	int rc = o->file != NULL ? gather_file(s) : with_database(s, await_gather_api);

	if (rc < 0)
		return rc;
	rc = with_database(s, await_apply);
	if (rc < 0)
		complain(s, rc == ERR_NOT_FOUND ? o->organization : "database error",
			 rc == ERR_NOT_FOUND ? "the source does not list this organization"
					     : err_text(rc));
	printf("%s%zu added, %zu changed, %zu removed, %zu skipped\n",
	       o->dry_run ? "dry run, nothing was written: " : "", s->added, s->changed,
	       s->removed, s->skipped);
	return rc;
}

/* What the command says of one organization; < 0: it is not done. */
static int report(struct sync *s, const struct forge *forge, const struct forge_sync_result *f,
		  int rc)
{
	const struct sync_options *o = s->options;
	size_t held = f->held ? f->members.gone + f->grants.gone : 0;

	if (rc < 0)
		return complain(s, forge->organization, f->why);
	if (s->result != NULL)
		add_result(s, "organizations",
			   json_pack("{ss sI sI sI sI}", "login", forge->organization, "added",
				     (json_int_t)f->added, "changed", (json_int_t)f->changed,
				     "removed", (json_int_t)f->removed, "unconfirmed_removals",
				     (json_int_t)held));
	sync_print(s, "%s: %s%zu added, %zu changed, %zu removed", forge->organization,
		   o->dry_run ? "dry run, nothing was written: " : "", f->added, f->changed,
		   f->removed);
	if (!f->held)
		return 0;
	complain(
		s, forge->organization,
		arena_printf(
			s->arena,
			"confirmation is required to remove %zu of %zu "
			"members and %zu of %zu other permissions at once. Nothing %s removed. "
			"To confirm, run: packhouse sync --forges --org %s --removals %zu",
			f->members.gone, f->members.had, f->grants.gone, f->grants.had,
			o->dry_run ? "would be" : "was", forge->organization, held));
	return o->dry_run ? 0 : -EBUSY;
}

static void tell(void *arg, enum sync_kind, const char *line)
{
	sync_print(arg, "%s", line);
}

static int await_forge(struct sync *s, const struct forge *forge)
{
	const struct sync_options *o = s->options;
	struct forge_sync w = {.db = s->db,
			       .forge = forge,
			       .dry_run = o->dry_run,
			       .prune = o->prune,
			       .removals =
				       o->removals == NULL ? -1 : strtol(o->removals, NULL, 10),
			       .report = tell,
			       .arg = s};
	struct forge_sync_result f = {};
	const char *secret;
	int rc = forge_sync_secret(s->arena, forge, &secret, &f.why);

	if (rc == 0) {
		w.fetch = forge_sync_open(s->outgoing, forge, secret);
		if (s->result == NULL)
			fetch_wait_for_limits(w.fetch);
		rc = await_forge_sync(s->arena, &w, &f);
		fetch_close(w.fetch);
	}
	if (!o->dry_run && await_forge_sync_record(s->db, s->arena, forge, &f, rc) < 0 &&
	    rc == 0)
		complain(s, forge->organization,
			 "could not store the result for `sync --status`");
	return report(s, forge, &f, rc);
}

/* All forges, or that of one organization. An error with one leaves the others alone. */
static int await_forges(struct sync *s)
{
	const char *path = settings()->keeper_forges, *only = s->options->organization;
	struct forge_list list;
	bool found = false;
	int worst = await_forge_list(s->db, s->arena, &list);

	if (worst < 0)
		return complain(s, "database error", err_text(worst));
	if (list.file_rc < 0)
		worst = complain(s, path, list.file_error);
	for (size_t i = 0; i < list.count; i++) {
		int rc;

		if (only != NULL && strcmp(list.at[i].organization, only) != 0)
			continue;
		found = true;
		rc = await_forge(s, &list.at[i]);
		worst = rc < 0 ? rc : worst;
	}
	if (!found && *path == '\0')
		return complain(
			s, "keeper.forges",
			arena_printf(s->arena,
				     "is not set, and %s connected to GitHub; set it to the "
				     "file that lists the forge of each organization",
				     only == NULL ? "no organization is"
						  : "this organization is not"));
	if (worst == 0 && !found)
		worst = complain(s, path,
				 only == NULL ? "lists no forges"
					      : "lists no forge for this organization");
	return worst;
}

static int print_status(struct sync *s)
{
	int rc = with_database(s, await_sync_status);

	return rc < 0 ? complain(s, "database error", err_text(rc)) : 0;
}

int await_sync_for_api(struct sync *s)
{
	s->result = json_pack("{s[] s[] s[] si}", "organizations", "output", "errors",
			      "omitted", 0);
	return s->options->status ? await_sync_status(s) : await_forges(s);
}

int keeper_sync(const struct sync_options *o)
{
	struct sync s = {
		.arena = arena_new(), .external_names = json_object(), .email = json_object()};
	struct sync_options folded = *o;
	int rc;

	s.options = &folded;
	if (o->organization != NULL)
		folded.organization =
			login_fold(s.arena, o->organization, strlen(o->organization));
	log_open("metadb", LOG_WARN);
	rc = o->status	 ? print_status(&s)
	     : o->export ? export(&s)
	     : o->forges ? with_database(&s, await_forges)
			 : import(&s);
	json_decref(s.external_names);
	json_decref(s.email);
	arena_free(s.arena);
	return rc < 0 || fflush(stdout) != 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
