/*
 * Prints results as text or, with --json, as the API's objects, and asks for confirmation.
 * Everything is printed with its control characters escaped.
 */
#pragma once

#include "deploy/client/invocation.h"

struct column {
	const char *heading;
	const char *path;			  /* for member() */
	const char *(*text)(const json_t *value); /* NULL: as_text() */
};

#define COLUMNS(...)	      ((const struct column[]){__VA_ARGS__, {NULL, NULL, NULL}})
#define COLUMN(heading, path) {heading, path, NULL}

/* Any value as text. An array is joined with commas, and null is empty. */
const char *as_text(const json_t *value);
/* "a, b", for a sentence. */
const char *as_enumeration(const json_t *list);
/* In decimal units, as in the web UI. */
const char *as_size(const json_t *bytes);
/* Of a version or a tag. For an index, it is the range of its platforms' sizes, as in the UI.
 */
const char *as_download_size(const json_t *version);
/* In the binary unit in which an option such as --size takes it: "50 GiB (53.7 GB)". */
const char *as_size_setting(const json_t *bytes);
/* As options take it: "90m", "30d". */
const char *as_duration(const json_t *seconds);
const char *as_short_digest(const json_t *digest);
const char *as_time_or_never(const json_t *time);
/* The API calls an owner "admin". */
const char *as_member_role(const json_t *role);
/* Empty for an active user who needs no attention. */
const char *as_account_state(const json_t *user);
const char *as_json(const json_t *value);
/* 16 hexadecimal digits that change with an array or an object. The hash is not cryptographic.
 */
const char *fingerprint(const json_t *value);
/* as_text() of a member. */
const char *text_at(const json_t *json, const char *path);
const char *cell_text(const json_t *row, const struct column *column);
/* "1 image", "2 images" */
const char *counted(size_t count, const char *noun);

/* Keeps newlines and tabs, and ends the last line. */
void print_text(struct slice text);
void print_line(const char *fmt, ...) PRINTF_LIKE(1, 2);
void print_table(const json_t *rows, const struct column *columns);
/*
 * Prints some rows of a long table. `widths` starts with a zero for each column, and keeps the
 * widest cells so far. On a terminal, each part is fitted on its own and has the headings.
 */
void print_table_part(const json_t *rows, const struct column *columns, size_t *widths,
		      bool is_first);
size_t column_count(const struct column *columns);
/* Prints one line of JSON, or the results of --jq. */
void print_json(const json_t *value);
/* The same, but indented. */
void print_document(const json_t *document);
/* Fails if standard output cannot be written. */
void flush_output(void);
/* Prints one of several deletions at once; with --json, to standard error. */
void report_deletion(const char *description);

/* These print their first argument instead if --json was given. */
void show_list(const json_t *rows, const struct column *columns);
void show_fields(const json_t *object, const struct column *fields);
void show_result(const json_t *result, const char *fmt, ...) PRINTF_LIKE(2, 3);

/*
 * Returns only if the user confirms the warning or gave --yes. With --dry-run, it prints the
 * warning, or `affected` as JSON, and exits with status 0.
 */
void confirm(const json_t *affected, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Asks on the terminal, regardless of --yes. */
bool user_types_yes(const char *warning);
