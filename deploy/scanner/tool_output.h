/* Reads what the tools print, which is derived from untrusted images. Pure functions. */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

/* Receives the name of a top-level member. Returns NULL to continue, or an error message. */
typedef const char *json_visitor(void *context, const char *member, json_t *value);

/*
 * Parses a JSON object one value at a time, so that memory use does not depend on its size.
 * The visitor gets each element of a top-level array, and each other member as a whole. It gets
 * NULL before the elements of an array. NUL characters become U+FFFD. Returns NULL or an error.
 */
const char *json_stream(struct slice text, json_visitor *visit, void *context);

/* The member if it is a string, or else "". `object` may be NULL or of another type. */
const char *text_member(const json_t *object, const char *name);
/* The value as compact text with sorted keys, to be freed by the caller. */
char *canonical_json(const json_t *value);
/* Condenses a tool's standard error into one short line without control characters. */
const char *error_line(struct arena *a, struct slice errors);
