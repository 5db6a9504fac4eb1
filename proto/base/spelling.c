/* Damerau-Levenshtein distance, computed row by row. */
#include "proto/base/spelling.h"

#include <stdint.h>
#include <string.h>

constexpr int WORD_MAX = 63;
constexpr int SHORT_WORD = 5;

static char folded(char c)
{
	if (c >= 'A' && c <= 'Z')
		return (char)(c - 'A' + 'a');
	return c == '-' || c == '.' || c == ' ' ? '_' : c;
}

bool spelling_equal(const char *a, const char *b)
{
	while (*a != '\0' && folded(*a) == folded(*b)) {
		a++;
		b++;
	}
	return *a == '\0' && *b == '\0';
}

static size_t least(size_t a, size_t b)
{
	return a < b ? a : b;
}

size_t spelling_distance(const char *a, const char *b)
{
	size_t len_a = strlen(a), len_b = strlen(b);
	size_t rows[3][WORD_MAX + 1];
	size_t *before = rows[0], *last = rows[1], *now = rows[2], *swap;

	if (len_a > WORD_MAX || len_b > WORD_MAX)
		return SIZE_MAX;
	for (size_t k = 0; k <= len_b; k++)
		last[k] = k;
	for (size_t i = 1; i <= len_a; i++) {
		now[0] = i;
		for (size_t k = 1; k <= len_b; k++) {
			char x = folded(a[i - 1]), y = folded(b[k - 1]);

			now[k] = least(least(last[k], now[k - 1]) + 1, last[k - 1] + (x != y));
			if (i > 1 && k > 1 && x == folded(b[k - 2]) && y == folded(a[i - 2]))
				now[k] = least(now[k], before[k - 2] + 1);
		}
		swap = before;
		before = last;
		last = now;
		now = swap;
	}
	return last[len_b];
}

bool spelling_close(const char *a, const char *b)
{
	return spelling_distance(a, b) <= (strlen(b) <= SHORT_WORD ? 1 : 2);
}
