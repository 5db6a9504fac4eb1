/*
 * Parsing of numbers, sizes, times and switches: accepts every way to write them that has only
 * one meaning.
 */
#include "proto/settings/value.h"

#include <ctype.h>
#include <limits.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/settings/rows.h"

constexpr int FRACTION_MAX = 6; /* digits behind the point */

struct unit {
	const char *names; /* each between blanks; the first one is printed */
	int64_t factor;
};

static const struct unit SIZE_UNITS[] = {
	{" T TB TI TIB ", 1LL << 40}, {" G GB GI GIB ", 1LL << 30},
	{" M MB MI MIB ", 1LL << 20}, {" K KB KI KIB ", 1LL << 10},
	{" B BYTE BYTES ", 1},	      {NULL, 0}};
static const struct unit TIME_UNITS[] = {{" W WEEK WEEKS ", 604800000},
					 {" D DAY DAYS ", 86400000},
					 {" H HR HRS HOUR HOURS ", 3600000},
					 {" m MIN MINS MINUTE MINUTES ", 60000},
					 {" S SEC SECS SECOND SECONDS ", 1000},
					 {" MS MSEC MSECS MILLISECOND MILLISECONDS ", 1},
					 {NULL, 0}};

size_t setting_blank(const char *text)
{
	static const char *const others[] = {"\xc2\xa0",     "\xe2\x80\x83", "\xe2\x80\x89",
					     "\xe2\x80\x8b", "\xe2\x80\xaf", "\xe3\x80\x80",
					     "\xef\xbb\xbf"};

	if (isspace((unsigned char)*text))
		return 1;
	for (size_t i = 0; i < countof(others); i++)
		if (strncmp(text, others[i], strlen(others[i])) == 0)
			return strlen(others[i]);
	return 0;
}

static const char *skip_blanks(const char *text)
{
	for (size_t len; (len = setting_blank(text)) > 0;)
		text += len;
	return text;
}

static const char *trim(struct arena *a, const char *text)
{
	const char *end;

	text = skip_blanks(text);
	end = text;
	for (const char *at = text; *at != '\0';) {
		size_t len = setting_blank(at);

		at += len > 0 ? len : 1;
		if (len == 0)
			end = at;
	}
	return arena_memdup(a, text, (size_t)(end - text));
}

const char *setting_value_trim(struct arena *a, const char *value)
{
	const char *text = trim(a, value);
	const char *end = *text == '"' || *text == '\'' ? strchr(text + 1, *text) : NULL;
	const char *rest = end == NULL ? NULL : skip_blanks(end + 1);

	if (rest == NULL || (*rest != '\0' && (*rest != '#' || rest == end + 1)))
		return text;
	return arena_memdup(a, text + 1, (size_t)(end - text - 1));
}

const char *setting_value_bare(struct arena *a, const char *value)
{
	return trim(a, arena_memdup(a, value, strcspn(value, "#")));
}

/* The unit whose name stands at `text`, which has `len` letters; 0: none. */
static int64_t factor_of(const struct unit *units, const char *text, size_t len)
{
	char name[32];

	if (len == 0 || len + 3 > sizeof(name))
		return 0;
	snprintf(name, sizeof(name), " %.*s ", (int)len, text);
	for (; units->names != NULL; units++) {
		/* One letter that is not capital: minutes, not months. */
		if (islower((unsigned char)units->names[1]) && strcmp(name, " M ") == 0)
			continue;
		if (strcasestr(units->names, name) != NULL)
			return units->factor;
	}
	return 0;
}

/* ".5" of a unit, which must be whole; *at moves behind it. */
static int fraction(const char **at, int64_t factor, int64_t *out)
{
	int64_t value = 0, scale = 1;
	size_t digits = strspn(*at, "0123456789");

	if (digits == 0 || digits > FRACTION_MAX)
		return ERR_SYNTAX;
	for (size_t i = 0; i < digits; i++, (*at)++) {
		value = value * 10 + (**at - '0');
		scale *= 10;
	}
	*out = value * factor / scale;
	return value * factor % scale == 0 ? 0 : ERR_SYNTAX;
}

/* "1.5 h" at *at, which moves behind it. */
static int part(const struct unit *units, const char **at, int64_t *out)
{
	const char *text = *at, *unit;
	size_t digits = strspn(text, "0123456789"), letters;
	int64_t factor, rest = 0;
	long long n;
	int rc = 0;

	if (digits == 0)
		return ERR_SYNTAX;
	errno = 0;
	n = strtoll(text, NULL, 10);
	if (errno != 0)
		return ERR_LIMIT;
	text += digits;
	unit = text + (*text == '.' ? 1 + strspn(text + 1, "0123456789") : 0);
	unit = skip_blanks(unit);
	for (letters = 0; isalpha((unsigned char)unit[letters]);)
		letters++;
	factor = factor_of(units, unit, letters);
	if (factor == 0)
		return ERR_SYNTAX;
	if (*text == '.') {
		text++;
		rc = fraction(&text, factor, &rest);
	}
	*at = skip_blanks(unit + letters);
	if (rc < 0)
		return rc;
	return ckd_mul(out, n, factor) || ckd_add(out, *out, rest) ? ERR_LIMIT : 0;
}

int setting_number_parse(enum setting_kind kind, const char *text, int64_t *out)
{
	const struct unit *units = kind == SETTING_KIND_TIME ? TIME_UNITS : SIZE_UNITS;
	size_t digits = strspn(text, "0123456789");

	/* Times need their unit, but for 0. */
	if (digits > 0 && text[digits] == '\0' &&
	    (kind != SETTING_KIND_TIME || strspn(text, "0") == digits)) {
		errno = 0;
		*out = strtoll(text, NULL, 10);
		return errno != 0 ? ERR_LIMIT : 0;
	}
	if (kind == SETTING_KIND_INT)
		return ERR_SYNTAX;
	*out = 0;
	do {
		int64_t more;
		int rc = part(units, &text, &more);

		if (rc < 0)
			return rc;
		if (ckd_add(out, *out, more))
			return ERR_LIMIT;
	} while (kind == SETTING_KIND_TIME && *text != '\0'); /* 1h30m */
	return *text == '\0' ? 0 : ERR_SYNTAX;
}

int duration_parse(const char *text, int64_t unit_ms, int64_t *ms)
{
	int rc;

	text = skip_blanks(text);
	text += *text == '+';
	rc = unit_ms == 0 ? ERR_SYNTAX : setting_number_parse(SETTING_KIND_INT, text, ms);
	if (rc == ERR_SYNTAX)
		return setting_number_parse(SETTING_KIND_TIME, text, ms);
	return rc < 0 || ckd_mul(ms, *ms, unit_ms) ? ERR_LIMIT : 0;
}

/* Only units that the previous version can read: no weeks, no terabytes. */
void setting_number_print(FILE *out, enum setting_kind kind, int64_t n)
{
	static const struct {
		const char *suffix;
		int64_t factor;
	} sizes[] = {{"G", 1LL << 30}, {"M", 1LL << 20}, {"K", 1LL << 10}},
	  times[] = {{"d", 86400000}, {"h", 3600000}, {"m", 60000}, {"s", 1000}};

	for (size_t i = 0; kind == SETTING_KIND_SIZE && i < 3; i++) {
		if (n != 0 && n % sizes[i].factor == 0) {
			fprintf(out, "%lld%s", (long long)(n / sizes[i].factor),
				sizes[i].suffix);
			return;
		}
	}
	for (size_t i = 0; kind == SETTING_KIND_TIME && i < 4; i++) {
		if (n != 0 && n % times[i].factor == 0) {
			fprintf(out, "%lld%s", (long long)(n / times[i].factor),
				times[i].suffix);
			return;
		}
	}
	fprintf(out, "%lld%s", (long long)n, kind == SETTING_KIND_TIME ? "ms" : "");
}

int setting_bool_parse(const char *text, bool *out)
{
	static const char *const words[][2] = {
		{"on", "off"}, {"yes", "no"},		{"true", "false"},
		{"1", "0"},    {"enabled", "disabled"},
	};

	for (size_t i = 0; i < countof(words); i++) {
		for (int is_off = 0; is_off < 2; is_off++) {
			if (strcasecmp(text, words[i][is_off]) == 0) {
				*out = !is_off;
				return 0;
			}
		}
	}
	return ERR_SYNTAX;
}
