/* By the first byte and the ranges of the second. */
#include "proto/base/utf8.h"

#include <stdcountof.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

constexpr int BYTES_MAX = 4; /* of a character */

size_t utf8_length_in(const char *text, size_t left)
{
	const unsigned char *s = (const unsigned char *)text;
	size_t len;

	if (left == 0 || s[0] > 0xf4)
		return 0;
	len = s[0] < 0x80 ? 1 : s[0] < 0xc2 ? 0 : s[0] < 0xe0 ? 2 : s[0] < 0xf0 ? 3 : 4;
	if (len > left)
		return 0;
	for (size_t i = 1; i < len; i++)
		if ((s[i] & 0xc0) != 0x80)
			return 0;
	if ((s[0] == 0xe0 && s[1] < 0xa0) || (s[0] == 0xed && s[1] > 0x9f) ||
	    (s[0] == 0xf0 && s[1] < 0x90) || (s[0] == 0xf4 && s[1] > 0x8f))
		return 0;
	return len;
}

size_t utf8_length(const char *text)
{
	/* The NUL is no byte that continues a character. */
	return utf8_length_in(text, BYTES_MAX);
}

bool utf8_valid(const char *text)
{
	while (*text != '\0') {
		size_t len = utf8_length(text);

		if (len == 0)
			return false;
		text += len;
	}
	return true;
}

size_t utf8_count(const char *text)
{
	size_t n = 0;

	for (; *text != '\0'; text++)
		n += ((unsigned char)*text & 0xc0) != 0x80;
	return n;
}

static bool is_control(uint32_t c)
{
	return c < 0x20 || (c >= 0x7f && c <= 0x9f) || c == 0x61c || c == 0x200e ||
	       c == 0x200f || (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
}

size_t escape_char(const char *text, size_t len, char out[ESCAPE_MAX])
{
	const unsigned char *p = (const unsigned char *)text;
	size_t n = p[0] < 0x80 ? 1 : utf8_length_in(text, len);
	uint32_t c = n > 1 ? p[0] & 0x7fu >> n : p[0];

	out[0] = '\0';
	if (n == 0) {
		snprintf(out, ESCAPE_MAX, "\\x%02x", p[0]);
		return 1;
	}
	for (size_t i = 1; i < n; i++)
		c = c << 6 | (p[i] & 0x3fu);
	if (is_control(c))
		snprintf(out, ESCAPE_MAX, "\\u%04x", (uint16_t)c);
	return n;
}

size_t escape_line(char *out, size_t size, const char *text, size_t len)
{
	size_t used = 0;

	for (size_t i = 0, n; i < len; i += n) {
		char escape[ESCAPE_MAX];
		size_t width;

		n = 1;
		if (text[i] >= ' ' && text[i] <= '~' && used + 1 < size) {
			out[used++] = text[i];
			continue;
		}
		n = escape_char(text + i, len - i, escape);
		width = escape[0] != '\0' ? strlen(escape) : n;
		if (used + width >= size)
			break;
		memcpy(out + used, escape[0] != '\0' ? escape : text + i, width);
		used += width;
	}
	out[used] = '\0';
	return used;
}

/*
 * The lowercase form of a Latin, Greek or Cyrillic letter with two bytes in UTF-8. The table
 * does not depend on a locale, because the results are stored. It has only one-to-one pairs, so
 * that no look-alike such as U+0130 can name another group.
 */
static unsigned fold_letter(unsigned letter)
{
	static const struct {
		unsigned first, last, step, lower;
	} capitals[] = {
		{0xc0, 0xd6, 1, 0xe0},	  {0xd8, 0xde, 1, 0xf8},    {0x100, 0x12e, 2, 0x101},
		{0x132, 0x136, 2, 0x133}, {0x139, 0x147, 2, 0x13a}, {0x14a, 0x176, 2, 0x14b},
		{0x178, 0x178, 1, 0xff},  {0x179, 0x17d, 2, 0x17a}, {0x218, 0x21a, 2, 0x219},
		{0x386, 0x386, 1, 0x3ac}, {0x388, 0x38a, 1, 0x3ad}, {0x38c, 0x38c, 1, 0x3cc},
		{0x38e, 0x38f, 1, 0x3cd}, {0x391, 0x3a1, 1, 0x3b1}, {0x3a3, 0x3ab, 1, 0x3c3},
		{0x400, 0x40f, 1, 0x450}, {0x410, 0x42f, 1, 0x430}, {0x490, 0x4be, 2, 0x491},
	};

	for (size_t i = 0; i < countof(capitals); i++)
		if (letter >= capitals[i].first && letter <= capitals[i].last &&
		    (letter - capitals[i].first) % capitals[i].step == 0)
			return letter - capitals[i].first + capitals[i].lower;
	return letter;
}

void utf8_lower(char *text)
{
	for (; *text != '\0'; text++) {
		if (*text >= 'A' && *text <= 'Z') {
			*text += 'a' - 'A';
		} else if (utf8_length(text) == 2) {
			unsigned letter = fold_letter(((unsigned char)text[0] & 0x1fU) << 6 |
						      ((unsigned char)text[1] & 0x3fU));

			*text++ = (char)(0xc0 | letter >> 6);
			*text = (char)(0x80 | (letter & 0x3f));
		}
	}
}
