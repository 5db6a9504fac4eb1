/*
 * Parses a command line according to a command's synopsis. Pure functions.
 *
 *   token add USERNAME [--scope SCOPE]… [-n|--note TEXT] --owner USERNAME
 *
 * Lower-case words are the command's name, and upper-case words are operands and values. [ ]
 * marks what is optional and … what may be repeated, as may an operand such as weight=N.
 * Options are written --name VALUE or --name=VALUE and may be in any position. An unknown
 * option is an error, and "--" ends the options. deploy/host/lib/args.sh has the same rules.
 */
#pragma once

#include <ctype.h>
#include <string.h>

#include "proto/base/arena.h"

#define SYNTAX_WORDS_MAX 40

struct parameter {
	const char *name;    /* "--scope"; NULL for an operand */
	const char *metavar; /* NULL for a switch */
	char letter;	     /* the short option, or 0 */
	bool optional, repeats;
};

struct arguments;

struct syntax {
	const char *name; /* "token add" */
	const char *words[2];
	struct parameter options[SYNTAX_WORDS_MAX], operands[SYNTAX_WORDS_MAX];
	size_t word_count, option_count, operand_count;
	/*
	 * In a program with settings, args_take_setting(), which handles unknown long options.
	 * No value is then free text, which could be empty or start with a dash.
	 */
	const char *(*take_setting)(struct arena *a, char *const **argv,
				    struct arguments *args);
};

struct given_option {
	const char *name, *value; /* the value of a switch is "yes" */
};

struct arguments {
	struct given_option *options;
	const char **operands; /* without the command's name; ends with NULL */
	size_t option_count, operand_count;
	size_t matched_words; /* how many words of the command's name the command line has */
	const char *error;    /* the first invalid option */
	const char *suggestion;
	char **settings; /* argv and argc for settings_load(), which skips the first word */
	int setting_count;
};

/* False for "-", "-5" and "- some text". */
static inline bool args_looks_like_option(const char *word)
{
	return word[0] == '-' && (word[1] == '-' || (isalpha((unsigned char)word[1]) &&
						     word[strcspn(word, " \t=")] != ' '));
}

/* `synopsis` is trusted. */
struct syntax *syntax_read(struct arena *a, const char *synopsis);
/* The option "--name" or "-n", or NULL. */
const struct parameter *syntax_option(const struct syntax *s, const char *name);

/* Splits `argv`, which ends with NULL. It continues after errors, to identify the command. */
struct arguments syntax_parse(struct arena *a, const struct syntax *s, char *const *argv);

/* Returns an error message if an argument is invalid, missing or unexpected, or else NULL. */
const char *syntax_check(struct arena *a, const struct syntax *s, const struct arguments *args);
/* The part of syntax_check() that concerns the operands. */
const char *syntax_check_operands(struct arena *a, const struct syntax *s,
				  const struct arguments *args);

/* The last value of an option, or NULL. */
const char *arguments_find(const struct arguments *args, const char *name);
