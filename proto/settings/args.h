/*
 * Command-line syntax of all programs: --name VALUE, --name=VALUE and switches. An unknown
 * option is an error, and "--" ends the options. deploy/lib/args.sh has the same rules.
 */
#pragma once

#include <ctype.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "proto/base/arena.h"

/* False for "-", "-5" and "- some text". */
static inline bool args_looks_like_option(const char *word)
{
	return word[0] == '-' && (word[1] == '-' || (isalpha((unsigned char)word[1]) &&
						     word[strcspn(word, " \t=")] != ' '));
}

/* An option of a subcommand. It has either `value` or `is_set`. */
struct command_option {
	const char *commands; /* the subcommands that have it, separated by spaces */
	const char *name;     /* without the dashes */
	const char **value;
	bool *is_set;
};

struct command_syntax {
	const char *command;
	const struct command_option *options; /* ends with a NULL name */
	const char **operands;		      /* has operands_max elements */
	size_t operands_max;
	size_t operand_count;
};

/*
 * Moves the subcommand's options and operands out of argv, and leaves the flags that
 * settings_load() reads. Returns NULL, or an error message in `a`.
 */
const char *args_extract_options(struct arena *a, struct command_syntax *syntax, int *argc,
				 char **argv);

struct flag {
	char key[64];
	const char *value; /* NULL for a switch, or if the value is missing */
};

/* Splits the setting or switch at argv[i], which starts with "--". Returns 1 or 2 words. */
int args_split_flag(int argc, char **argv, int i, struct flag *f);
