/* Percent-encoding. The digits are in upper case, which the signatures of S3 require. */
#include "proto/base/uri_escape.h"

#include <string.h>

#define UNRESERVED "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"

const char *uri_escape(struct arena *a, const char *text, const char *keep)
{
	char *escaped = arena_alloc(a, 3 * strlen(text) + 1), *out = escaped;

	for (const unsigned char *c = (const unsigned char *)text; *c != '\0'; c++) {
		if (strchr(UNRESERVED, *c) != NULL || strchr(keep, *c) != NULL) {
			*out++ = (char)*c;
			continue;
		}
		*out++ = '%';
		*out++ = "0123456789ABCDEF"[*c >> 4];
		*out++ = "0123456789ABCDEF"[*c & 15];
	}
	return escaped;
}
