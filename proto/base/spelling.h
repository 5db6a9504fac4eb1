/*
 * Comparing words that people write, for messages such as "do you mean …?". Pure functions; any
 * thread.
 */
#pragma once

#include <stddef.h>

/* Equal, ignoring letter case; '-', '_', '.' and blanks are the same. */
bool spelling_equal(const char *a, const char *b);

/*
 * How many letters must be changed, added, left out or swapped with the next one to get from
 * one to the other; 0 when spelling_equal(). SIZE_MAX for words of more than 63 bytes.
 */
size_t spelling_distance(const char *a, const char *b);

/* Close enough for a typo: one letter in short words, two in longer ones. */
bool spelling_close(const char *a, const char *b);
