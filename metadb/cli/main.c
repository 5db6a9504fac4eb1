/*
 * packhouse-metadb: finds the command in the table, checks its arguments and loads the
 * settings. The rows with the same first word form a group. The command line is parsed with the
 * options of the whole group, because options may precede the word that selects the row.
 */
#include <stdio.h>
#include <stdlib.h>

#include "metadb/cli/commands.h"
#include "metadb/cli/streams.h"
#include "metadb/pg/url.h"
#include "proto/base/spelling.h"
#include "proto/settings/args.h"
#include "proto/settings/process.h"
#include "proto/settings/settings.h"
#include "storage/bucket/config.h"

/* A subcommand accepts these if another one in its group has them. */
#define HARMLESS_OPTIONS " --json --out --wait --yes "

#define COMMAND(function, flags, synopsis, description) \
	{function, flags, synopsis, description, NULL},
#define BUCKET(function, flags, synopsis, description) \
	{keeper_bucket, flags, synopsis, description, function},
static const struct command commands[] = {
#include "metadb/cli/command_table.h"
	{},
};

static struct invocation in;

static bool is_in_group(const struct command *c, const char *name)
{
	return c->synopsis != NULL && strlen(name) == strcspn(c->synopsis, " ") &&
	       strncmp(c->synopsis, name, strlen(name)) == 0;
}

/* The help of a group, or of all commands if `name` is NULL. */
static const char *describe(const char *name)
{
	char *text;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (out == NULL)
		fatal("out of memory");
	for (const struct command *c = commands; c->synopsis != NULL; c++) {
		char *rest = arena_strdup(in.arena, c->description), *line;

		if (name != NULL && !is_in_group(c, name))
			continue;
		fprintf(out, "  %s\n", c->synopsis);
		while ((line = strsep(&rest, "\n")) != NULL && *line != '\0')
			fprintf(out, "      %s\n", line);
	}
	if (fclose(out) != 0)
		fatal("out of memory");
	arena_defer(in.arena, free, text);
	return text;
}

static struct syntax *group_syntax(const struct command *group)
{
	struct syntax *all = syntax_read(in.arena, "[--help] [--yes]");

	all->take_setting = args_take_setting;
	for (const struct command *c = group; is_in_group(c, in.name); c++) {
		const struct syntax *s = syntax_read(in.arena, c->synopsis);

		for (size_t i = 0; i < s->option_count; i++)
			if (syntax_option(all, s->options[i].name) == NULL)
				all->options[all->option_count++] = s->options[i];
	}
	return all;
}

/*
 * The row whose second word is the first operand. Among rows without a second word, the one
 * whose first option was given, or else the first. NULL if there is no such row.
 */
static const struct command *find_row(const struct command *group)
{
	const char *word = in.args.operands[0];
	const struct command *found = NULL;

	for (const struct command *c = group; is_in_group(c, in.name); c++) {
		const struct syntax *s = syntax_read(in.arena, c->synopsis);

		if (s->word_count == 1) {
			if (found == NULL ||
			    (s->option_count > 0 && command_switch(&in, s->options[0].name)))
				found = c;
		} else if (word != NULL) {
			if (strcmp(word, s->words[1]) == 0)
				return c;
			found = NULL; /* in this group, the first operand must be a subcommand
				       */
		}
	}
	return found;
}

static const char *describe_unknown_action(const struct command *group)
{
	const char *names = "", *typed = in.args.operands[0], *best = NULL;

	for (const struct command *c = group; is_in_group(c, in.name); c++) {
		const char *word = syntax_read(in.arena, c->synopsis)->words[1];

		if (word == NULL)
			continue;
		names = arena_printf(in.arena, "%s%s %s", names, *names ? "," : "", word);
		if (typed != NULL && spelling_close(typed, word) &&
		    (best == NULL ||
		     spelling_distance(typed, word) < spelling_distance(typed, best)))
			best = word;
	}
	if (typed == NULL)
		return arena_printf(in.arena, "%s must be followed by one of:%s", in.name,
				    names);
	if (best != NULL)
		return arena_printf(in.arena, "unknown command %s %s (did you mean `%s %s`?)",
				    in.name, typed, in.name, best);
	return arena_printf(in.arena, "unknown command %s %s; the subcommands are:%s", in.name,
			    typed, names);
}

/* Returns an error message or NULL. The command's function reports a missing option. */
static const char *check_options(const struct syntax *s)
{
	for (size_t i = 0; i < in.args.option_count; i++) {
		const struct given_option *o = &in.args.options[i];
		const struct parameter *p = syntax_option(s, o->name);
		int64_t ms;

		if (p == NULL && s->word_count == 2 &&
		    strstr(HARMLESS_OPTIONS, arena_printf(in.arena, " %s ", o->name)) == NULL)
			return arena_printf(in.arena, "%s is not available for %s; usage: %s",
					    o->name, in.action, in.command->synopsis);
		if (p != NULL && p->metavar != NULL && strcmp(p->metavar, "DURATION") == 0 &&
		    settings_time(o->value, &ms) < 0)
			return arena_printf(
				in.arena,
				"%s must be a duration of at most 30d, such as 10m, not %s",
				o->name, o->value);
	}
	return NULL;
}

/* Selects the row, and checks the arguments against it. Returns an error message or NULL. */
static const char *select_command(const struct command *group)
{
	struct syntax *s;
	const char *error;

	if ((in.command = find_row(group)) == NULL)
		return describe_unknown_action(group);
	s = syntax_read(in.arena, in.command->synopsis);
	in.action = s->word_count == 2 ? s->words[1] : "";
	in.args.operands += s->word_count - 1;
	in.args.operand_count -= s->word_count - 1;
	if ((error = syntax_check_operands(in.arena, s, &in.args)) != NULL)
		return arena_printf(in.arena, "%s; usage: %s", error, in.command->synopsis);
	return check_options(s);
}

static void check_settings(void)
{
	if (in.command->flags & NEEDS_ALL_SETTINGS)
		keeper_check_settings();
	if (in.command->flags & (NEEDS_DATABASE | IN_TASK))
		metadb_check_url();
	if (in.command->await_bucket != NULL)
		bucket_check_settings();
}

static int run(int argc, char **argv)
{
	const char *usage = arena_printf(
		in.arena, "usage: packhouse-metadb COMMAND [--config FILE] [--key=value]…\n%s",
		describe(NULL));
	const struct command *group = commands;
	const char *error;

	if (strncmp(in.name, "--", 2) == 0) {
		/* --help, --version, --dump, --check */
		settings_load(argc, argv, BY_KEEPER, usage, keeper_check_settings);
		return command_usage_error("the command must be the first argument");
	}
	if (*in.name == '\0')
		return command_usage_error("no command given");
	while (group->synopsis != NULL && !is_in_group(group, in.name))
		group++;
	if (group->synopsis == NULL)
		return command_usage_error("unknown %s %s",
					   *in.name == '-' ? "option" : "command", in.name);
	in.args = syntax_parse(in.arena, group_syntax(group), argv + 2);
	if (in.args.error != NULL)
		return command_usage_error("%s", in.args.error);
	if (command_switch(&in, "--help"))
		return printf("usage of packhouse-metadb %s:\n%s"
			      "Settings are read from --config FILE and from "
			      "--key=value options.\n",
			      in.name, describe(in.name)) < 0;
	if ((error = select_command(group)) != NULL) {
		command_usage_error("%s", error);
		return group->flags & MISUSE_IS_FAILURE ? EXIT_FAILURE : EXIT_USAGE;
	}
	settings_load(in.args.setting_count, in.args.settings, BY_KEEPER, usage,
		      check_settings);
	process_log_open("metadb");
	return command_run(&in);
}

int main(int argc, char **argv)
{
	int status;

	process_begin();
	escape_standard_streams();
	in = (struct invocation){.name = argc > 1 ? argv[1] : "", .arena = arena_new()};
	status = run(argc, argv);
	arena_free(in.arena);
	return status;
}
