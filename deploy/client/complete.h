/* Shell completion. */
#pragma once

/* Prints the candidates for the last of `words`, which ends with NULL. */
void print_completions(char *const *words);
