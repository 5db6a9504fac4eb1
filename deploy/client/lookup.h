/* Finds the command that the user means, among the client's and the server's commands. */
#pragma once

#include "deploy/client/invocation.h"
#include "deploy/client/table.h"

/* Did deploy/packhouse start the client? */
bool on_server(void);
/* The command table, followed by the server's commands. */
const struct command *all_commands(void);

/* Makes `synopsis` the running command, with the arguments `argv`, and returns its syntax. */
const struct syntax *parse_as(const char *synopsis, char *const *argv);
/* Does that for the command in `table` that `argv` names, possibly by an alias, or returns
 * NULL. */
const struct command *find_command(const struct command *table, char *const *argv,
				   const struct syntax **syntax);
/* The other words that are accepted for a subcommand, such as "view" for "show". */
json_t *aliases_of(const char *verb);

/* The sorted words that can follow `first` in a command's name; NULL: the first words. */
json_t *next_words(const char *first);
/* Reports words that are not a command, with a suggestion. `second` may be NULL. */
[[noreturn]] void reject_command(const char *first, const char *second);
