/*
 * The output of `status`, `nodes` and `bucket status`, for the client and packhouse-metadb. The
 * JSON may come from another server, so no field is assumed to exist. All values are
 * escaped for a terminal.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"
#include "proto/base/utf8.h"

/*
 * Adds the fields that `status --json` has in every deployment form to an object of the OpenAPI
 * schema `Status`. `layout` is a `StorageLayout` and `bucket` a `Bucket`; both may be NULL.
 */
void status_add_common_fields(json_t *status, const json_t *layout, json_t *bucket);
/*
 * Uses only those fields, and the processes of a host. A terminal gets a shorter list of
 * processes, and lines that fit its width. `command`, unless NULL, replaces `packhouse` in
 * remedies.
 */
void status_print(struct arena *a, const json_t *status, bool terminal, const char *command);
/* Takes a `StorageLayout`, or the `StoragePlan` of a dry run. */
void nodes_print(struct arena *a, const json_t *result);
/* For --wait: reports on stderr that rebalancing is paused. Returns false if it is not. */
bool nodes_print_pause(struct arena *a, const json_t *layout);
/* The table of a `StorageLayout`'s daemons. With `stale`, their reachability is unknown. */
void disks_print(struct arena *a, const json_t *nodes, bool stale);
void bucket_print(struct arena *a, const json_t *bucket);

/* Applies the arguments of status_print() to the next two functions. Until then, all lines fit.
 */
void report_begin(bool terminal, const char *command);
bool report_fits(size_t width);
/* Prints whole lines, and wraps those that do not fit. */
void report_print(struct arena *a, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* "" if the value is not a string. */
static inline const char *report_string(struct arena *a, const json_t *value)
{
	size_t len = json_string_length(value), size = len * ESCAPE_MAX + 1;
	char *text = arena_alloc(a, size);

	escape_line(text, size, json_string_value(value), len);
	return text;
}

static inline const char *report_text(struct arena *a, const json_t *object, const char *name)
{
	return report_string(a, json_object_get(object, name));
}

/* Unsigned, so that no arithmetic on a server's numbers is undefined. */
static inline unsigned long long report_count(const json_t *object, const char *name)
{
	return (unsigned long long)json_integer_value(json_object_get(object, name));
}

static inline bool report_flag(const json_t *object, const char *name)
{
	return json_is_true(json_object_get(object, name));
}
