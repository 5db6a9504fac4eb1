/*
 * In a container, `packhouse` is the client, and passes the commands that use the database to
 * packhouse-metadb, so that they need no gateway. On a host, deploy/packhouse has done that
 * already. For a command that cannot run here, the client prints the one to run instead.
 */
#include "deploy/client/dispatch.h"

#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/filter.h"
#include "deploy/client/http.h"
#include "deploy/client/lookup.h"
#include "deploy/client/output.h"
#include "proto/settings/deployment.h"

static const char *typed; /* the command, quoted for a shell */

void exit_with_2(void)
{
	exit(2);
}

static const char *quoted(const char *word)
{
	char *rest = format("%s", word), *text;
	bool plain = *word != '\0';

	for (const char *at = word; *at != '\0'; at++)
		plain &= isalnum((unsigned char)*at) || strchr("-_=.,:/@+", *at) != NULL;
	for (text = strsep(&rest, "'"); rest != NULL;)
		text = format("%s'\\''%s", text, strsep(&rest, "'"));
	return plain ? word : format("'%s'", text);
}

/* Moves the command's name to the front, and replaces the client's own options. */
static const char *join_words(const char *name, char *const *argv)
{
	const char *text = format(
		"%s%s", quoted(name),
		or_else(option("--jq"), option("--json-fields")) != NULL ? " --json" : "");
	bool options = true;

	for (bool named = false; *argv != NULL; named |= *argv++ == name) {
		const char *key = format("%.*s", (int)strcspn(*argv, "="), *argv);

		options &= !named || !equal(*argv, "--");
		if (options &&
		    has_word("-q --jq --json-fields --dir --debug --as-admin", key) &&
		    option(equal(key, "-q") ? "--jq" : key) != NULL)
			argv += equal(key, *argv) && !has_word("--debug --as-admin", key) &&
				argv[1] != NULL;
		else if (*argv != name && (named || !has_word("-- help", *argv)))
			text = format("%s %s", text, quoted(*argv));
	}
	return text;
}

void run_in_container(const char *command)
{
	const char *dir = environment("PACKHOUSE_DIR"), *line, *output;
	int name = (int)strcspn(command, " "), status;
	FILE *child;

	if (!deployment_in_container() ||
	    (dir == NULL && environment("PACKHOUSE_URL") != NULL &&
	     command_place(command) == RUNS_ANYWHERE))
		return;
	setenv("_PACKHOUSE_COMMAND", format("packhouse %.*s", name, command), 1);
	line = format("exec packhouse-metadb %.*s %s%s", name, command,
		      dir != NULL ? quoted(format("--config=%s/packhouse.conf", dir)) : "",
		      command + name);
	if (option("--jq") == NULL)
		execl("/bin/sh", "sh", "-c", line, (char *)NULL);
	if (option("--jq") == NULL || (child = popen(line, "r")) == NULL ||
	    dup2(fileno(child), STDIN_FILENO) < 0)
		fail("cannot run packhouse-metadb: %s", strerror(errno));
	output = read_input("-");
	status = pclose(child);
	if (*output != '\0')
		filter_print(output);
	flush_output();
	exit(WIFEXITED(status) ? WEXITSTATUS(status) : 1);
}

static void explain_form(const char *form)
{
	const char *command = command_in_form(invocation.arena, form, typed);
	const char *place = equal(form, "host") ? "On the host"
			    : equal(form, "compose")
				    ? "With Compose (compose.md in the manual)"
				    : "On Kubernetes (kubernetes-operations.md in the manual)";

	if (command != NULL && strstr(command, "--from=cronjob/") != NULL)
		place = format("%s, with the chart value backup.enabled", place);
	notice("%s%s", place,
	       command != NULL ? ", run:"
			       : ", the steps and arguments differ; follow that page.");
	if (command != NULL)
		notice("  %s", command);
}

static void explain_all_forms(void)
{
	explain_form("host");
	explain_form("compose");
	explain_form("kubernetes/packhouse/packhouse-keeper");
}

[[noreturn]] static void explain_command(const char *name)
{
	const char *form = deployment_in_container() ? deployment_form() : NULL;

	notice("packhouse: %s %s", name,
	       form != NULL ? "is not available in a container" : "must run on the server");
	set_error_cleanup(explain_all_forms); /* the registry may be down */
	if (form == NULL && (environment("PACKHOUSE_URL") != NULL ||
			     access(or_else(login_file(), ""), F_OK) == 0))
		form = string_at(try_get("manage/v1/status"), "deployment");
	if (form != NULL)
		explain_form(form);
	else
		explain_all_forms();
	exit(1);
}

/*
 * Three server commands sound like commands for packages and accounts. Only the word after the
 * name is certainly an operand, because this program does not know their options.
 */
static void reject_misunderstood(const char *name, char *const *argv)
{
	const char *word;

	while (*argv != NULL && *argv++ != name)
		continue;
	if ((word = *argv) == NULL || !isalnum((unsigned char)*word))
		return;
	if (equal(name, "promote")) {
		if (deployment_in_container())
			set_error_cleanup(exit_with_2); /* as packhouse-metadb does */
		set_hint("Did you mean `packhouse copy` or `packhouse user promote`?");
		fail("unexpected argument %s: promote makes a second site the first", word);
	}
	if (equal(name, "invite")) {
		set_hint("Did you mean `packhouse org invite`?");
		fail("unexpected argument %s: invite adds a host to the registry", word);
	}
	if (equal(name, "restore") && strchr(word, '/') != NULL &&
	    strstr(word, "://") == NULL && access(word, F_OK) < 0) {
		set_hint("Did you mean `packhouse package restore` or "
			 "`packhouse version restore`?");
		fail("restore replaces the whole registry with a backup, and must run on the "
		     "server");
	}
}

void dispatch_server_command(char *const *argv)
{
	const char *name, *dir = environment("PACKHOUSE_DIR");
	enum command_place place;
	const struct syntax *s;
	bool has_row = find_command(command_table, argv, &s) != NULL, help;

	parse_as("help [--lines N] [--keep DAYS] [--sample N] [--org LOGIN]", argv);
	help = invocation.args.matched_words > 0 || option("--help") != NULL;
	if ((name = operand(0)) == NULL || (help && on_server()))
		return;
	typed = format("%s%s", join_words(name, argv),
		       invocation.args.matched_words > 0 ? " --help" : "");
	/* In `--name key user add ada`, the first operand is an option's value. */
	place = has_row && !equal(name, s->words[0]) ? RUNS_IN_CLIENT : command_place(typed);
	if (equal(deployment_form(), "compose") && dir != NULL && place != RUNS_ON_HOST) {
		setenv("no_proxy", format("gateway,%s", or_else(getenv("no_proxy"), "")), 1);
		if (!help && (has_row || place != RUNS_IN_CLIENT) &&
		    access(format("%s/packhouse.env", dir), F_OK) < 0)
			fail("run this in the keeper's container: %s",
			     command_in_form(invocation.arena, "compose", typed));
	}
	if (place == RUNS_IN_CLIENT || equal(name, "status"))
		return;
	if (!help)
		reject_misunderstood(name, argv);
	filter_compile();
	if (place != RUNS_ON_HOST)
		run_in_container(typed);
	if (place != RUNS_ANYWHERE && !(equal(name, "bucket") && operand(1) == NULL))
		explain_command(has_word("bucket scanner sync", name) ? typed : name);
	set_error_cleanup(exit_with_2); /* until the arguments are checked */
}
