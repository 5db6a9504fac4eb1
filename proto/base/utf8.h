/* UTF-8 (RFC 3629): no overlong forms, no surrogates. Pure; any thread. */
#pragma once

#include <stddef.h>

/* Length in bytes of the character at `text`, which has `left` bytes; 0 if it is invalid. */
size_t utf8_length_in(const char *text, size_t left);
/* The same for text that ends with a NUL. */
size_t utf8_length(const char *text);
bool utf8_valid(const char *text);
/* Characters of a valid text. */
size_t utf8_count(const char *text);
/* Converts Latin, Greek and Cyrillic capitals to lowercase, in place. */
void utf8_lower(char *text);

/*
 * These escape the characters with which text can control or mislead a terminal: C0, DEL, C1,
 * the bidirectional controls and the line and paragraph separators. They become \uXXXX, which
 * keeps JSON output valid; a byte that is not UTF-8 becomes \xXX. deploy/host/lib/common.sh has
 * the same rules for the shell.
 */
#define ESCAPE_MAX 7 /* the longest escape, with its NUL */

/*
 * Examines the first character of `text` (len > 0) and returns its length in bytes. `out`
 * receives its escape, or "" if the character is safe.
 */
size_t escape_char(const char *text, size_t len, char out[ESCAPE_MAX]);

/*
 * Copies text with all such characters escaped, including newlines and tabs, and adds a NUL.
 * What does not fit is cut. Returns the length.
 */
size_t escape_line(char *out, size_t size, const char *text, size_t len);
