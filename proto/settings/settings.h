/*
 * The settings of all processes: one table, read from file, environment and flags.
 *
 * Later sources win: default, file (`key = value`, # comments), environment (PACKHOUSE_ and the
 * key in capitals, dots as underscores), flags (--key=value or --key value). An alias works
 * wherever its key does. The table is proto/settings/settings_table.h. Values are read as
 * members: settings()->gateway_port. Units: sizes take K, M, G (1024); times take ms, s, m, h,
 * d and are kept in milliseconds. Keys and values may be written in every way that has only one
 * meaning (value.c, forms.c). Read once at start, before any thread; constant afterwards.
 */
#pragma once

#include <stdint.h>
#include <stdio.h>

#include "proto/base/err.h"

struct settings {
#define SETTING(type, member, ...) type member;
#include "proto/settings/settings_table.h"
};

/* The programs whose code reads a setting; tests/lint/check_settings.py verifies that. */
enum setting_readers {
	BY_GATEWAY = 1 << 0,
	BY_KEEPER = 1 << 1,
	BY_STORAGE = 1 << 2,
	BY_SCANNER = 1 << 3,
	BY_ALL = BY_GATEWAY | BY_KEEPER | BY_STORAGE | BY_SCANNER,
};

/* The defaults, until settings_load() or settings_set() changes them. */
const struct settings *settings(void);
/* Whether a value was configured, even if it equals the default. */
bool settings_given(const char *key);

/*
 * A timeout between Packhouse processes. It is `ms` at the default of cluster.peer_timeout, and
 * grows and shrinks in proportion to that setting.
 */
int peer_timeout_ms(int ms);

/*
 * Checks of one program beyond the form of each value. It calls settings_wrong() for each
 * mistake that would prevent a start or the work, so that --check reports the same as a start.
 */
typedef void settings_check(void);

/*
 * Read all sources, then run `check`, unless NULL. Also handles --config FILE, --check (exits
 * with 0 if everything is valid), --dump (prints every key with value, limits and description,
 * and exits), --help (prints `usage` and the common settings of `program`) and --version.
 * Mistakes are printed on stderr, each on one line with its position; then the process exits
 * with 2.
 */
void settings_load(int argc, char **argv, enum setting_readers program, const char *usage,
		   settings_check *check);

/* Report a mistake in the value of `key`: what is wrong, and what would be right. */
void settings_wrong(const char *key, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Print a warning about the value of `key`; the program starts nevertheless. */
void settings_warn(const char *key, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Is this only --check? For warnings that a start does not need. */
bool settings_checking(void);

/* For tests and tools: one value as if given by a flag; ERR_NOT_FOUND or ERR_SYNTAX/ERR_LIMIT
 * with a sentence in why. */
int settings_set(const char *key, const char *value, char *why, size_t why_size) MUST_CHECK;
/* A time as settings have it, "10m", in milliseconds; at most 30 days. ERR_SYNTAX, ERR_LIMIT */
int settings_time(const char *text, int64_t *ms) MUST_CHECK;
void settings_dump(FILE *out);
