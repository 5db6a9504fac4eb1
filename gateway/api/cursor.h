/*
 * The position in a list: the id of an element and, for lists in alphabetical order, its word.
 * Clients pass the text on and need not understand it. Pure functions; any thread.
 */
#pragma once

#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

#define CURSOR_WORD_MAX 520 /* bytes; enough for a login and a package name */

struct cursor {
	int64_t id;
	const char *word; /* "" in lists that are ordered by id */
};

/* In the arena; needs no escaping in a URL. */
const char *cursor_print(struct arena *a, const struct cursor *c);
/* ERR_SYNTAX: this is no text of cursor_print(). */
int cursor_read(struct arena *a, const char *text, struct cursor *out) MUST_CHECK;
