/*
 * A table, first match wins; entries shorter than five characters are classes.
 * https://www.postgresql.org/docs/15/errcodes-appendix.html. PH… are raised by our own
 * functions.
 */
#include "metadb/pg/error.h"

#include <stddef.h>
#include <string.h>

#include "proto/base/err.h"

static const struct {
	const char *prefix;
	int code;
	bool retry;
} table[] = {
	{"PH401", ERR_STALE_RIGHTS, false}, /* change_guard() */
	{"PH403", ERR_DENIED, false},
	{"PH404", ERR_NOT_FOUND, false},
	{"PH409", ERR_CONFLICT, false},
	{"PH412", ERR_PRECONDITION, false},
	{"PH423", ERR_FIXED_TAG, false},
	{"PH425", -EALREADY, false}, /* a quota awaits the count of another package */
	{"PH500", ERR_CORRUPT, false},
	{"PH503", ERR_NOT_ADOPTED, false},
	{"PH413", ERR_LIMIT, false},	   /* an index is too deep or too large */
	{"40001", ERR_UNAVAILABLE, true},  /* serialization failure */
	{"40P01", ERR_UNAVAILABLE, true},  /* deadlock */
	{"23503", ERR_NOT_FOUND, false},   /* a referenced row does not exist */
	{"23505", ERR_CONFLICT, false},	   /* there already */
	{"25006", ERR_UNAVAILABLE, false}, /* a standby */
	{"26", ERR_UNAVAILABLE, false},	   /* a pooler lost our statement */
	{"08", ERR_UNAVAILABLE, false},	   /* connection */
	{"53", ERR_UNAVAILABLE, false},	   /* out of something */
	{"55P03", ERR_UNAVAILABLE, false}, /* lock not available */
	{"57", ERR_UNAVAILABLE, false},	   /* cancelled, shutting down, starting up */
	{"58", ERR_UNAVAILABLE, false},	   /* its disk */
	{"42P01", ERR_UNAVAILABLE, false}, /* not migrated yet: no such table */
	{"42703", ERR_UNAVAILABLE, false}, /* not migrated yet: no such column */
	{"42704", ERR_UNAVAILABLE, false}, /* not migrated yet: no such type */
	{"42883", ERR_UNAVAILABLE, false}, /* not migrated yet: no such function */
};

int pg_error_code(const char *sqlstate, bool *retry)
{
	*retry = false;
	if (sqlstate == NULL)
		return ERR_UNAVAILABLE;
	for (size_t i = 0; i < countof(table); i++)
		if (strncmp(sqlstate, table[i].prefix, strlen(table[i].prefix)) == 0) {
			*retry = table[i].retry;
			return table[i].code;
		}
	return ERR_PROTOCOL;
}

bool pg_error_unexpected(int code)
{
	return code != ERR_NOT_FOUND && code != ERR_CONFLICT && code != ERR_PRECONDITION &&
	       code != ERR_FIXED_TAG && code != ERR_DENIED && code != ERR_LIMIT &&
	       code != -EALREADY && code != ERR_STALE_RIGHTS;
}
