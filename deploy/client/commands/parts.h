/* Lists of versions and tags, which show a status and omit parts on a terminal. */
#pragma once

#include "deploy/client/output.h"

/* False with --all or --json, and if the output is not a terminal. */
bool hides_parts(void);
/* get_all() for versions or tags. --limit counts only the entries that are not hidden. */
json_t *get_without_parts(const char *path);
/* The kind of a version or a tag, with a mark if it is blocked and has no status to say so. */
const char *as_kind(const json_t *version);
/*
 * The last column of a list of images, for the field `status` at `path`. If no row has a
 * status, it ends the columns instead, so that the table is unchanged for scripts.
 */
struct column status_column(const char *heading, const json_t *rows, const char *path);
/* A status with the scope, the end and the reason of each condition. */
const char *as_explained_status(const json_t *status);
