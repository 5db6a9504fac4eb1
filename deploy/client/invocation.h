/*
 * The running command: its arguments, its memory and its errors. A process runs one command, so
 * everything is allocated in one arena, and an error ends the process with status 1.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>
#include <time.h>

#include "proto/settings/syntax.h"

#define DAY_MS 86400000LL

struct invocation {
	struct arena *arena;
	const char *synopsis;
	struct arguments args;
	bool may_have_changed;	   /* it has sent a request other than GET, and is no dry run */
	bool is_dry_run;	   /* even without --dry-run */
	bool shows_progress;	   /* the current line of standard error has a progress bar */
	bool is_credential_helper; /* its caller reads errors from standard output */
};

extern struct invocation invocation;

/*
 * Reads a synopsis of proto/settings/syntax.h, and adds the options that all commands have.
 * OWNER/NAME:VERSION and OWNER/NAME[:VERSION] are two operands, which main.c separates.
 */
const struct syntax *read_synopsis(const char *synopsis);

/* Switches to a new arena, and returns the current one for end_scope(), which frees the new. */
struct arena *begin_scope(void);
void end_scope(struct arena *outer);

/* Allocates the text in the arena. */
char *format(const char *fmt, ...) PRINTF_LIKE(1, 2);
/* Replaces control characters with escapes such as \u001b. */
const char *escaped(const char *text);

void erase_progress(void);
/* These write a line to standard error, in place of any progress bar. */
void notice(const char *fmt, ...) PRINTF_LIKE(1, 2);
[[noreturn]] void fail(const char *fmt, ...) PRINTF_LIKE(1, 2);
[[noreturn]] void usage_error(const char *fmt, ...) PRINTF_LIKE(1, 2);
/* Sets a second line for the error message. */
void set_hint(const char *hint);
/* Sets a prefix for the error message, such as "FILE:LINE". */
void set_error_context(const char *context);
/* Sets a function that fail() calls after its message. The function may itself fail. */
void set_error_cleanup(void (*cleanup)(void));
/* Records a completed step, such as "created the user ada", which a later error reports. */
void record_change(const char *description);

/* These return NULL for a value that is missing or empty. */
const char *operand(size_t index);
const char *option(const char *name);
const char *environment(const char *name);

bool is_dry_run(void);

const char *or_else(const char *text, const char *fallback);
/* NULL equals nothing. */
bool equal(const char *a, const char *b);
/* `list` has words that are separated by spaces, or is NULL. */
bool has_word(const char *list, const char *word);

/* All values of a repeatable option as an array, or NULL. */
json_t *option_list(const char *name);
/* A whole number from `min` to INT32_MAX, or NULL. */
json_t *option_count(const char *name, int64_t min);
/* The time that lies the option's duration in the future (1) or the past (-1), or NULL. */
const char *option_time(const char *name, int direction);
/* Times in the API's format. */
const char *format_time(time_t when);
const char *time_from_now(int64_t ms);
double monotonic_seconds(void);

/* The contents of a file as UTF-8; "-" is standard input. */
const char *read_input(const char *path);
/* The same without surrounding white space, and with a hidden prompt on a terminal. */
const char *read_secret(const char *path, const char *prompt);

/* The arena takes over the reference. */
json_t *owned(json_t *json);
/* json_pack(), owned by the arena. */
json_t *pack(const char *fmt, ...);
/* `source` names the text in an error message. */
json_t *parse_json(const char *text, const char *source);
/* The member at a path such as "owner.login", or NULL; "" is the value itself. */
json_t *member(const json_t *json, const char *path);
/* The same if it is a string. */
const char *string_at(const json_t *json, const char *path);
/* A sorted copy. `compare` receives pointers to json_t pointers. */
json_t *sorted_array(const json_t *array, int (*compare)(const void *, const void *));
