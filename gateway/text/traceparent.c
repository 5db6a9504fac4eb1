/*
 * Parses the traceparent header, such as
 * 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01. Later versions may add fields.
 */
#include "gateway/text/traceparent.h"

#include <string.h>

#define HEX "0123456789abcdef"
constexpr int VERSION_0_LEN = 55;

/* Reads `len` hex digits, which must not all be zero, followed by a hyphen. */
static bool read_id(const char **at, size_t len, char *out)
{
	if (strspn(*at, HEX) != len || (*at)[len] != '-' || strspn(*at, "0") == len)
		return false;
	memcpy(out, *at, len);
	out[len] = '\0';
	*at += len + 1;
	return true;
}

bool traceparent_parse(const char *text, struct traceparent *out)
{
	const char *at = text;
	bool first;

	if (text == NULL || strspn(text, HEX) != 2 || text[2] != '-' ||
	    strncmp(text, "ff", 2) == 0)
		return false;
	first = strncmp(text, "00", 2) == 0;
	at += 3;
	if (!read_id(&at, 32, out->trace_id) || !read_id(&at, 16, out->parent_id) ||
	    strspn(at, HEX) != 2)
		return false;
	return first ? strlen(text) == VERSION_0_LEN : at[2] == '\0' || at[2] == '-';
}
