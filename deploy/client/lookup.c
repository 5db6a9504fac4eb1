/*
 * On a server, deploy/packhouse passes its own commands in PACKHOUSE_HOST_COMMANDS, as one line
 * of SYNOPSIS|DESCRIPTION|DETAIL|… each.
 */
#include "deploy/client/lookup.h"

#include <stdlib.h>
#include <string.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "proto/base/spelling.h"
#include "proto/settings/deployment.h"

constexpr int COMMANDS_MAX = 256;

const struct command command_table[] = {
#define COMMAND(...) {__VA_ARGS__},
#include "deploy/client/command_table.h"
	{NULL, NULL, NULL, NULL},
};

/* An alias applies to every command with this verb, so its group must not use the alias as a
 * verb. */
static const struct {
	const char *verb, *alias;
} ALIASES[] = {
	{"list", "ls"},	      {"show", "view"},	    {"add", "create"}, {"set", "update"},
	{"set", "edit"},      {"delete", "remove"}, {"delete", "rm"},  {"revoke", "delete"},
	{"revoke", "remove"}, {"revoke", "rm"},	    {"grant", "add"},  {"clusters", "list"},
	{"clusters", "ls"},
};

bool on_server(void)
{
	return environment("PACKHOUSE_HOST_COMMANDS") != NULL;
}

const struct command *all_commands(void)
{
	struct command *all = arena_alloc(invocation.arena, (COMMANDS_MAX + 1) * sizeof(*all));
	char *rest = format("%s", or_else(environment("PACKHOUSE_HOST_COMMANDS"), "")), *line;
	size_t count = 0;

	/* The script has its own rows for the commands that it shares with the client. */
	for (const struct command *c = command_table; c->synopsis != NULL; c++)
		if (!on_server() || command_place(c->synopsis) == RUNS_IN_CLIENT)
			all[count++] = *c;
	while (count < COMMANDS_MAX && (line = strsep(&rest, "\n")) != NULL) {
		const char *synopsis = strsep(&line, "|"), *description = strsep(&line, "|");

		for (char *bar = line; bar != NULL && (bar = strchr(bar, '|')) != NULL;)
			*bar = '\n';
		if (description != NULL)
			all[count++] = (struct command){synopsis, description, NULL, line};
	}
	return all;
}

const struct syntax *parse_as(const char *synopsis, char *const *argv)
{
	const struct syntax *s = read_synopsis(synopsis);

	invocation.synopsis = synopsis;
	invocation.args = syntax_parse(invocation.arena, s, argv);
	return s;
}

json_t *aliases_of(const char *verb)
{
	json_t *aliases = pack("[]");

	for (size_t i = 0; i < countof(ALIASES); i++)
		if (equal(verb, ALIASES[i].verb))
			json_array_append(aliases, pack("s", ALIASES[i].alias));
	return aliases;
}

/* Each command's options determine which words are values, so each command is tried in turn. */
const struct command *find_command(const struct command *table, char *const *argv,
				   const struct syntax **syntax)
{
	for (const struct command *c = table; c->synopsis != NULL; c++) {
		struct syntax renamed = *(*syntax = parse_as(c->synopsis, argv));
		json_t *aliases = aliases_of(renamed.words[1]), *alias;
		size_t i;

		json_array_foreach(aliases, i, alias) {
			renamed.words[1] = as_text(alias);
			if (invocation.args.matched_words == 1)
				invocation.args =
					syntax_parse(invocation.arena, &renamed, argv);
		}
		if (invocation.args.matched_words == renamed.word_count)
			return c;
	}
	return NULL;
}

static int compare_words(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

json_t *next_words(const char *first)
{
	const char *words[COMMANDS_MAX];
	json_t *unique = pack("[]");
	size_t count = 0, index = first != NULL;

	for (const struct command *c = all_commands(); c->synopsis != NULL; c++) {
		const struct syntax *s = read_synopsis(c->synopsis);

		if (s->word_count > index && (first == NULL || equal(first, s->words[0])))
			words[count++] = s->words[index];
	}
	qsort(words, count, sizeof(*words), compare_words);
	for (size_t i = 0; i < count; i++)
		if (i == 0 || !equal(words[i], words[i - 1]))
			json_array_append(unique, pack("s", words[i]));
	return unique;
}

static const char *closest_word(const json_t *words, const char *typed)
{
	const char *best = NULL;

	for (size_t i = 0; i < json_array_size(words); i++) {
		const char *word = json_string_value(json_array_get(words, i));

		if (spelling_close(typed, word) &&
		    (best == NULL ||
		     spelling_distance(typed, word) < spelling_distance(typed, best)))
			best = word;
	}
	return best;
}

void reject_command(const char *first, const char *second)
{
	json_t *subcommands = next_words(first);
	char *names = format("%s", as_text(subcommands));
	const char *similar;

	if (equal(first, "images") ||
	    (equal(first, "image") && has_word("list ls", or_else(second, "")))) {
		set_hint("To list images, run `packhouse package list`, then "
			 "`packhouse version list OWNER/NAME`.");
		fail("there is no command %s",
		     equal(first, "image") ? format("image %s", second) : first);
	}
	for (char *comma = names; (comma = strchr(comma, ',')) != NULL;)
		*comma = ' ';
	if (*names == '\0') {
		if ((similar = closest_word(next_words(NULL), first)) != NULL)
			set_hint(format("Did you mean `packhouse %s`?", similar));
		fail("there is no command %s (`packhouse help` lists the commands)", first);
	}
	if (second == NULL)
		fail("%s must be followed by one of: %s", first, names);
	if ((similar = closest_word(subcommands, second)) != NULL)
		set_hint(format("Did you mean `packhouse %s %s`?", first, similar));
	fail("there is no command %s %s; the subcommands of %s are: %s", first, second, first,
	     names);
}
