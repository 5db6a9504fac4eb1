/*
 * Removes invalid characters from JSON text. One pass suffices, without parsing, because
 * backslashes occur only inside strings.
 */
#include "metadb/forges/client/json_repair.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/utf8.h"

constexpr size_t ESCAPE_LENGTH = 6; /* \uXXXX */

/* The UTF-16 code unit of the \uXXXX escape at `text`, or -1 if there is none. */
static long code_unit(const char *text, size_t left)
{
	char hex[5] = "";

	if (left < ESCAPE_LENGTH || text[0] != '\\' || text[1] != 'u')
		return -1;
	memcpy(hex, text + 2, 4);
	return strspn(hex, "0123456789abcdefABCDEF") == 4 ? strtol(hex, NULL, 16) : -1;
}

static bool is_surrogate(long unit, long first)
{
	return unit >= first && unit < first + 0x400;
}

/* The length of the valid character or escape at `text`; 0 if it is invalid. */
static size_t valid_length(const char *text, size_t left, long unit)
{
	if (is_surrogate(unit, 0xd800)) {
		long next = code_unit(text + ESCAPE_LENGTH, left - ESCAPE_LENGTH);

		return is_surrogate(next, 0xdc00) ? 2 * ESCAPE_LENGTH : 0;
	}
	if (unit >= 0)
		return unit == 0 || is_surrogate(unit, 0xdc00) ? 0 : ESCAPE_LENGTH;
	if (left >= 2 && text[0] == '\\' && text[1] == '\\')
		return 2;
	return text[0] == '\0' ? 0 : utf8_length_in(text, left);
}

size_t json_repair(char *text, size_t len)
{
	size_t used = 0;

	for (size_t i = 0; i < len;) {
		long unit = code_unit(text + i, len - i);
		size_t n = valid_length(text + i, len - i, unit);

		if (n > 0) {
			memmove(text + used, text + i, n);
			used += n;
			i += n;
			continue;
		}
		if (unit != 0 && text[i] != '\0')
			text[used++] = '?';
		i += unit >= 0 ? ESCAPE_LENGTH : 1;
	}
	return used;
}

int json_line_deeper_than(const char *text, size_t len, int max)
{
	bool in_string = false;
	int depth = 0, line = 1;

	for (size_t i = 0; i < len; i++) {
		char c = text[i];

		if (c == '\n')
			line++;
		else if (c == '"')
			in_string = !in_string;
		else if (in_string)
			i += c == '\\';
		else if ((c == '[' || c == '{') && ++depth > max)
			return line;
		else if ((c == ']' || c == '}') && depth > 0)
			depth--;
	}
	return 0;
}
