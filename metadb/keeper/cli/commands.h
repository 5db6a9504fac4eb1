/* Subcommands that have no header of their own. Each returns its exit status. */
#pragma once

#include <stdbool.h>

int keeper_serve(void);
int keeper_admin_token(const char *login, const char *file); /* NULL: prints a new token */
int keeper_new_token(void);				     /* prints an inactive token */
int keeper_admin_password(const char *login);
/* Prints the token in `file` (may be NULL) if it is the scanner's, or else a new one. */
int keeper_scanner_token(const char *name, const char *file, bool remove);
int keeper_status(bool json);
int keeper_adopt(bool take_over);
/* word: status (also if NULL), rotate, decrypt or encrypt; an extra word is an error */
int keeper_secrets(const char *word, const char *extra);
/*
 * Compares `sample` partitions, or all if it is 0. Returns 0 if clean, 1 if there are findings,
 * or 2 if the check could not run.
 */
int keeper_check(long sample, bool json);
