/*
 * Forge users control text in API responses, such as their profile. One character that jansson
 * or PostgreSQL rejects must not make a whole page unreadable. Pure; any thread.
 */
#pragma once

#include <stddef.h>

/*
 * Edits JSON text in place and returns its new length, which is never larger. Drops NULs, raw
 * or escaped, and replaces unpaired surrogates and bytes that are not UTF-8 with '?'.
 */
size_t json_repair(char *text, size_t len);

/* The first line on which arrays and objects are nested more than `max` deep, or 0. */
int json_line_deeper_than(const char *text, size_t len, int max);
