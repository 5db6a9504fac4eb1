/* The command-line client: finds the command in the table, checks its arguments and runs it. */
#include <string.h>

#include "deploy/client/help.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "deploy/client/table.h"

/* Makes `synopsis` the running command, and returns its syntax. */
static const struct syntax *parse_as(const char *synopsis, char *const *argv)
{
	const struct syntax *s = read_synopsis(synopsis);

	invocation.synopsis = synopsis;
	invocation.args = syntax_parse(invocation.arena, s, argv);
	return s;
}

static void check_arguments(const struct syntax *s)
{
	const char *error = syntax_check(invocation.arena, s, &invocation.args);
	const char *package = operand(0), *version;

	if ((equal(error, "TAG is missing") || equal(error, "VERSION is missing")) &&
	    package != NULL && (version = split_version(&package)) != NULL)
		set_hint(format(
			"Write the package and the tag or digest as two arguments: %s %s",
			package, version));
	if (error != NULL && invocation.args.suggestion != NULL)
		set_hint(format("Did you mean %s?", invocation.args.suggestion));
	if (error != NULL)
		usage_error("%s", error);
}

/* Each command's options determine which words are values, so each command is tried in turn. */
static bool run_command(char *const *argv)
{
	for (const struct command *c = command_table; c->synopsis != NULL; c++) {
		const struct syntax *s = parse_as(c->synopsis, argv);

		if (invocation.args.matched_words < s->word_count)
			continue;
		if (option("--help") != NULL && invocation.args.error == NULL) {
			print_help(s->name);
		} else {
			check_arguments(s);
			c->run();
		}
		return true;
	}
	return false;
}

/* Handles the commands that are not in the table, and words that are no command. */
static void run_builtin(char *const *argv)
{
	const struct syntax *s = parse_as("help [COMMAND]… [--version]", argv);
	const char *first = operand(0), *second = operand(1);
	bool wants_help = invocation.args.matched_words > 0 || option("--help") != NULL;
	bool is_man = equal(first, "man"), is_version = equal(first, "version");

	if (!wants_help && first != NULL && (second != NULL || (!is_man && !is_version)))
		reject_command(first, second);
	check_arguments(s);
	if (option("--version") != NULL || (is_version && !wants_help))
		show_result(pack("{ss}", "version", PACKHOUSE_VERSION),
			    "packhouse " PACKHOUSE_VERSION);
	else if (is_man)
		print_man_page();
	else
		print_help(second != NULL ? format("%s %s", first, second)
					  : or_else(first, ""));
}

int main(int argc, char **argv)
{
	char *const *words = argv + (argc > 0);

	invocation.arena = arena_new();
	if (equal(words[0], "complete"))
		print_completions(words + 1);
	else if (!run_command(words))
		run_builtin(words);
	flush_output();
	return 0;
}
