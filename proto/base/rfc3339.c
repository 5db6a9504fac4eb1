/* Parses times. strptime() alone would accept blanks, missing digits and February 31. */
#include "proto/base/rfc3339.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NN "[0-9][0-9]"

static bool matches(const char *text, const char *pattern)
{
	return fnmatch(pattern, text, 0) == 0;
}

int rfc3339_parse(const char *text, int64_t *out)
{
	struct tm tm = {}, zone = {};
	int day, second;
	int64_t seconds;

	if (!matches(text, NN NN "-" NN "-" NN "T" NN ":" NN ":" NN "*") ||
	    (text = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm)) == NULL)
		return ERR_SYNTAX;
	if (matches(text, ".[0-9]*"))
		text += 1 + strspn(text + 1, "0123456789");
	if (strcmp(text, "Z") != 0 && !matches(text, "[+-]" NN ":[0-5][0-9]") &&
	    !matches(text, "[+-]" NN "[0-5][0-9]"))
		return ERR_SYNTAX;
	text = strptime(text, "%z", &zone);
	if (text == NULL || *text != '\0' || labs(zone.tm_gmtoff) >= 24 * 3600 ||
	    tm.tm_year < 70 || tm.tm_sec > 60)
		return ERR_SYNTAX;
	day = tm.tm_mday;
	second = tm.tm_sec;
	tm.tm_sec = 0; /* a leap second would change the day */
	seconds = timegm(&tm);
	if (tm.tm_mday != day)
		return ERR_SYNTAX;
	*out = seconds + second - zone.tm_gmtoff;
	return 0;
}
