/*
 * The output of `packhouse block`. A `list` is the response to a preview or to an addition,
 * which both describe the entries that the user gave.
 */
#pragma once

#include <jansson.h>

/* Joins one list of each parent, and adds the parent's member `key` to its objects. */
json_t *block_rows(const json_t *parents, const char *list, const char *key);
/* The sum of the parents' member `count`. */
size_t block_total(const json_t *parents, const char *count);

/* Shows what the registry has made of the list. It includes the next two. */
void block_print_list(const json_t *list);
void block_print_ambiguous(const json_t *list);
/* Warns about the entries that do not mean what the user may expect. */
void block_warn_about_list(const json_t *preview);

/* Shows the affected images, and who has them. */
void block_print_impact(const json_t *preview);
