/* See released.h. The dumps use --inserts, so loading one needs only a connection. */
#include "tests/db/released.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/err.h"

#define PART ((size_t)1 << 20)

static char *unpack(const char *path)
{
	char *command = xasprintf("gzip -dc '%s'", path);
	FILE *in = popen(command, "r");
	char *text = NULL;
	size_t len = 0, got;

	if (in == NULL)
		fatal("no gzip");
	do {
		text = realloc(text, len + PART + 1);
		if (text == NULL)
			fatal("out of memory");
		got = fread(text + len, 1, PART, in);
		len += got;
	} while (got > 0);
	text[len] = '\0';
	if (pclose(in) != 0)
		fatal("%s cannot be read", path);
	free(command);
	return text;
}

void released_load(const char *url, const char *release)
{
	char *path = xasprintf("%s/%s.sql.gz", RELEASED_FOLDER, release);
	char *text = unpack(path);
	PGconn *pg = PQconnectdb(url);
	PGresult *res = PQexec(pg, text);

	if (PQresultStatus(res) != PGRES_COMMAND_OK && PQresultStatus(res) != PGRES_TUPLES_OK)
		fatal("%s: %s", path, PQerrorMessage(pg));
	PQclear(res);
	PQfinish(pg);
	free(text);
	free(path);
}
