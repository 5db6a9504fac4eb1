/*
 * Compares version strings by scanning both in parallel. Digit sequences are compared as
 * numbers, and everything else by character.
 */
#include "proto/model/version_order.h"

#include <stdcountof.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* Skips the prefix of V1.2 or v1.2. */
static const char *skip_v_prefix(const char *text)
{
	return text + (*text == 'v' || *text == 'V');
}

static bool is_version(const char *text)
{
	return is_digit(*skip_v_prefix(text));
}

/*
 * A word after a hyphen sorts lower (1.2-rc1). A number there is a later build and sorts
 * higher, like any other suffix.
 */
static int suffix_rank(const char *c)
{
	if (*c == '-')
		return is_digit(c[1]) ? 2 : 0;
	return *c == '\0' ? 1 : 2 + (unsigned char)*c;
}

/* Compares the numbers at *a and *b, of any length, and advances past them. */
static int compare_numbers(const char **a, const char **b)
{
	size_t a_len, b_len;
	int order;

	*a += strspn(*a, "0");
	*b += strspn(*b, "0");
	a_len = strspn(*a, DIGITS);
	b_len = strspn(*b, DIGITS);
	order = a_len != b_len ? (a_len < b_len ? -1 : 1) : memcmp(*a, *b, a_len);
	*a += a_len;
	*b += b_len;
	return order;
}

size_t version_prerelease_length(const char *text)
{
	static const char *const words[] = {"alpha",	"beta",	   "rc",     "pre", "preview",
					    "snapshot", "nightly", "canary", "dev"};

	for (size_t i = 0; i < countof(words); i++) {
		size_t len = strlen(words[i]);

		if (strncasecmp(text, words[i], len) == 0 &&
		    (text[len] == '\0' || strchr(DIGITS ".-_", text[len]) != NULL))
			return len + strspn(text + len, DIGITS ".");
	}
	return 0;
}

/* Called after a number. If a pre-release label follows (-rc1, rc1, or Python's a1 and b1),
 * skips its separator and returns true. */
static bool enter_prerelease(const char **text)
{
	const char *c = *text, *label = c + (*c == '-' || *c == '.' || *c == '_');

	if (version_prerelease_length(label) == 0)
		return (*c == 'a' || *c == 'b') && is_digit(c[1]);
	*text = label;
	return true;
}

int version_order(const char *a, const char *b)
{
	const char *x = skip_v_prefix(a), *y = skip_v_prefix(b);
	int order = is_version(a) - is_version(b);

	if (order != 0 || !is_version(a))
		return order != 0 ? order : strcmp(a, b);
	while (order == 0 && (*x != '\0' || *y != '\0')) {
		if (!is_digit(*x) || !is_digit(*y)) {
			order = suffix_rank(x++) - suffix_rank(y++);
			continue;
		}
		order = compare_numbers(&x, &y);
		if (order == 0)
			order = enter_prerelease(&y) - enter_prerelease(&x);
	}
	return order != 0 ? order : strcmp(a, b);
}

/* At the end of the text, or at its build metadata. */
static bool semver_ends(const char *c)
{
	return *c == '\0' || *c == '_';
}

/*
 * Compares one pre-release identifier of each string, and advances past them if they are equal.
 * Numbers are lower than words, and words are compared in ASCII order.
 */
static int compare_identifiers(const char **a, const char **b)
{
	size_t a_len = strcspn(*a, "._"), b_len = strcspn(*b, "._");
	bool a_number = strspn(*a, DIGITS) == a_len, b_number = strspn(*b, DIGITS) == b_len;
	int order;

	if (a_number || b_number)
		return a_number == b_number ? compare_numbers(a, b) : b_number - a_number;
	order = memcmp(*a, *b, a_len < b_len ? a_len : b_len);
	*a += a_len;
	*b += b_len;
	return order != 0 ? order : (a_len > b_len) - (a_len < b_len);
}

int semver_order(const char *a, const char *b)
{
	int order = is_version(a) - is_version(b);

	if (order != 0 || !is_version(a))
		return order;
	a = skip_v_prefix(a);
	b = skip_v_prefix(b);
	while (order == 0 && (is_digit(*a) || is_digit(*b))) {
		order = compare_numbers(&a, &b); /* a missing number counts as 0 */
		a += *a == '.' && is_digit(a[1]);
		b += *b == '.' && is_digit(b[1]);
	}
	if (order != 0 || semver_ends(a) || semver_ends(b))
		return order != 0 ? order : semver_ends(a) - semver_ends(b);
	a += *a == '-';
	b += *b == '-';
	while ((order = compare_identifiers(&a, &b)) == 0 && *a == '.' && *b == '.') {
		a++;
		b++;
	}
	return order != 0 ? order : semver_ends(b) - semver_ends(a);
}
