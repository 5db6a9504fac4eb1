/* Parses the import's operands, a source's paging and rate limits, old progress files, and
 * Harbor's patterns and robots. */
#pragma once

#include <jansson.h>
#include <time.h>

#include "proto/base/arena.h"

#define PAUSE_MAX_S   21600 /* Docker Hub counts pulls over six hours */
#define BACKOFF_MAX_S 4500

struct source_address {
	const char *origin, *host;
	const char *path; /* an owner, a repository, or "" */
};

/* Reads [SCHEME://]HOST[/PATH]. Returns an error message, or NULL. */
const char *parse_source(struct arena *a, const char *text, struct source_address *out);

/* Makes `link` absolute. Returns NULL unless it has the origin of the URL `base`. */
const char *resolve_link(struct arena *a, const char *base, const char *link);

/* Reads seconds, a Unix time or an HTTP date. Returns 0 to PAUSE_MAX_S seconds, or -1. */
int parse_delay(const char *text, time_t now);

/* These return a record {scope, key, value} that the caller owns, or NULL for a damaged line.
 */
json_t *parse_tag_record(const char *line);    /* PACKAGE:TAG DIGEST [HOST/REPOSITORY] */
json_t *parse_change_record(const char *line); /* HOST KEY<tab>RESULT */

/* Returns patterns of Packhouse that match exactly the same tags or, with `is_path`, package
 * names as a doublestar pattern of Harbor. The caller owns the array. NULL: there are none. */
json_t *parse_doublestar(struct arena *a, const char *text, bool is_path);

/* Adds {ID: {name, salt, secret}} from a CSV export of Harbor's table `robot` to `rows`.
 * Returns an error message, or NULL. */
const char *parse_robot_rows(struct arena *a, const char *text, json_t *rows);
