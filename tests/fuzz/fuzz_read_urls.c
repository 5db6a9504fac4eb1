/* database.read_urls: splitting drops only white space, and the check handles any text. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/pg/router.h"
#include "metadb/pg/url.h"
#include "proto/settings/settings.h"

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);

static bool rejected;

/* Replaces the library's function, which prints each error. */
void settings_wrong(const char *, const char *, ...)
{
	rejected = true;
}

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
	char *text = memcpy(xcalloc(1, size + 1), data, size);
	const char *list = text;
	size_t left = 0, count = 0;

	rejected = false;
	metadb_check_read_urls("database.read_urls", text);
	for (const char *p = text; *p != '\0'; p++)
		left += strchr(" \t\r\n", *p) == NULL;
	for (char *url; (url = pg_url_next(&list)) != NULL; free(url)) {
		assert(rejected || strncmp(url, "postgres", 8) == 0);
		left -= strlen(url);
		count++;
	}
	assert(left == 0 && (rejected || count <= READ_STANDBYS_MAX));
	free(text);
	return 0;
}
