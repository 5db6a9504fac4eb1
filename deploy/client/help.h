/* Help, completion, the man page and suggestions, for the client's and the server's commands.
 */
#pragma once

#include "deploy/client/invocation.h"

/* Describes the commands whose name starts with the words `prefix`; "" selects all. */
void print_help(const char *prefix);
void print_man_page(void);
/* Prints the candidates for the last of `words`, which ends with NULL. */
void print_completions(char *const *words);
/* Reports words that are not a command, with a suggestion. `second` may be NULL. */
NORETURN void reject_command(const char *first, const char *second);
