/*
 * Gives an imported robot its credentials. Harbor stores only a hash of each secret, so the
 * robot gets that hash from --robot-secrets, or a new token in --robot-tokens.
 */
#include <fcntl.h>
#include <sys/stat.h>

#include "deploy/client/credentials.h"
#include "deploy/client/import/harbor/project.h"
#include "proto/base/file.h"

/* of a hash in a record: they reveal a change, but not the secret */
constexpr int VERSION_DIGITS = 8;
#define OUTDATED                                      \
	"has changed in Harbor since its secret was " \
	"exported: export it again for --robot-secrets"

static int token_file = -1;
static json_t *secrets; /* rows of Harbor's table, by ID */
static const char *exported_at;

[[noreturn]] static void fail_token_file(void)
{
	fail("cannot write to --robot-tokens %s: %s", option("--robot-tokens"),
	     strerror(errno));
}

void open_robot_files(void)
{
	const char *path = option("--robot-secrets"), *error;
	struct stat info;

	if (path != NULL) {
		error = parse_robot_rows(invocation.arena, read_input(path),
					 secrets = pack("{}"));
		if (error != NULL) {
			set_hint("Export it from Harbor's database with "
				 "psql --csv -c 'SELECT id, name, salt, secret FROM robot'.");
			fail("--robot-secrets %s: %s", path, error);
		}
		exported_at =
			format_time((stat(path, &info) == 0 ? info.st_mtime : time(NULL)) + 1);
	}
	if (option("--robot-tokens") == NULL || is_dry_run())
		return;
	token_file =
		open(option("--robot-tokens"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (token_file < 0 || fstat(token_file, &info) < 0)
		fail_token_file();
	if (!S_ISREG(info.st_mode))
		return;
	if ((errno = -file_sync(real_path(option("--robot-tokens")))) != 0)
		fail_token_file();
	if (parse_robot_rows(invocation.arena, read_input(option("--robot-tokens")),
			     pack("{}")) == NULL)
		fail("%s is an export of Harbor's secrets: pass it as --robot-secrets",
		     option("--robot-tokens"));
	if ((info.st_mode & (S_IRGRP | S_IROTH)) != 0)
		notice("warning: other users can read the tokens in %s",
		       option("--robot-tokens"));
}

/* The registry replaces a secret only if its username is the same. */
static struct reply send_secret(const struct entry *e)
{
	const struct object *o = e->object;
	struct reply reply = call_registry(
		"POST",
		format("%s/imported-secrets", path_of(o->parent, o->parent->kind->item)),
		e->fields);

	if (reply.error != NULL || o->live == NULL ||
	    equal(string_at(o->live, "imported_username"), e->grantee))
		return reply;
	return call_registry("DELETE", path_of(o, o->kind->item), NULL);
}

static struct reply send_token(const struct entry *e)
{
	const struct object *robot = e->object->parent;
	struct reply reply =
		call_registry("POST", path_of(e->object, e->object->kind->create), e->fields);

	if (reply.error == NULL &&
	    dprintf(token_file, "%s\t%s+%s\t%s\n", escaped(e->grantee), robot->parent->name,
		    robot->name, text_at(reply.body, "token")) < 0)
		fail_token_file();
	if (fsync(token_file) < 0 && errno != EINVAL) /* it may be a pipe */
		fail_token_file();
	return reply;
}

static struct entry credential_entry(const struct project *p, const struct robot *robot,
				     struct object *o, const char *what, const char *text)
{
	const char *scope = robot->pushes_anywhere ? "write:packages" : "read:packages";

	return (struct entry){
		.project = robot->is_system ? "" : p->name,
		.description = format("the %s of %s", what, robot->name),
		.object = find_object(o, "tokens", text, NULL),
		.fields = pack("{ss ss* s[s]}", "note", text, "expires_at",
			       robot->expires_at > 0 ? format_time(robot->expires_at) : NULL,
			       "scopes", scope),
		.grantee = robot->name,
		.list = robot->is_system ? SYSTEM_LIST : list_name(p, "robots")};
}

struct entry token_entry(const struct project *p, const struct robot *robot, struct object *o)
{
	struct entry e = credential_entry(p, robot, o, "imported token",
					  format("imported from %s", source.name));

	e.former_key = format("token %lld", robot->id);
	e.send = option("--robot-tokens") != NULL ? send_token : NULL;
	return e;
}

/* Whether the secret here has another username or expiry, or cannot push although the robot
 * may. */
static bool differs(const struct entry *e, const struct robot *robot)
{
	const json_t *live = e->object->live;

	return live != NULL &&
	       (!equal(string_at(live, "imported_username"), robot->name) ||
		!equal(text_at(live, "expires_at"), text_at(e->fields, "expires_at")) ||
		(robot->pushes_anywhere && strstr(text_at(live, "scopes"), "write:") == NULL));
}

/* Lets the entry send the hash in `row`. Returns why it must not, or NULL. */
static const char *use_row(struct entry *e, const struct robot *robot, const json_t *row)
{
	const char *name = text_at(row, "name"),
		   *version = format("%.*s", VERSION_DIGITS, text_at(row, "secret"));
	const char *robot_key = format("secret %lld", robot->id),
		   *key = format("%s %s", robot_key, version),
		   *seen_with = find_source_record(key);
	size_t len = strlen(robot->name);

	if (len < strlen(name) || !equal(robot->name + len - strlen(name), name))
		return format("is %s in --robot-secrets, which must come from this Harbor",
			      name);
	if (*version == '\0')
		return "has a token of Harbor 2.1 or older, which "
		       "cannot be imported: use --robot-tokens";
	/* A copy of an old export has a new time, but a later one has replaced its hash. */
	if (strcmp(text_at(robot->listed, "update_time"), exported_at) > 0 ||
	    (seen_with != NULL && !equal(seen_with, e->terms) &&
	     equal(find_source_record(robot_key), e->terms)))
		return OUTDATED;
	set_source_record(key, e->terms);
	set_source_record(robot_key, e->terms);
	json_object_update(e->fields,
			   pack("{ss ss ss}", "username", robot->name, "salt",
				text_at(row, "salt"), "hash", text_at(row, "secret")));
	e->version = version;
	e->needs_update = differs(e, robot);
	e->send = send_secret;
	return NULL;
}

void translate_credentials(const struct project *p, const struct robot *robot, struct object *o)
{
	struct entry e = credential_entry(p, robot, o, "secret",
					  format("secret imported from %s", source.name));
	const json_t *row = json_object_get(secrets, format("%lld", robot->id));
	const char *problem = NULL;
	bool is_outdated;

	e.terms = format("%s %s", text_at(robot->listed, "update_time"), robot->name);
	is_outdated = has_new_terms(&e);
	if (row != NULL)
		problem = use_row(&e, robot, row);
	else if (is_outdated)
		problem = OUTDATED;
	else if (e.object->live == NULL && secrets != NULL)
		problem = "is missing in --robot-secrets: export the file again";
	else if (e.object->live == NULL && is_verification())
		problem = "has no secret here: it was revoked, or was not imported with "
			  "--robot-secrets";
	add_entry(token_entry(p, robot, o));
	add_entry(e);
	if (problem == NULL)
		return;
	/* The secret that works here may be one that Harbor has replaced after a leak. */
	if (is_outdated && needs_complete_check())
		report_result(RESULT_FAILED, robot->name, problem);
	else if (!is_verification())
		report_skipped(robot->name, "%s", problem);
	report_login(robot->name, problem);
}
