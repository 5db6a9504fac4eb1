/* Tests how a string begins. Pure; any thread. */
#pragma once

#include <string.h>

/* False if `text` is NULL. */
static inline bool has_prefix(const char *text, const char *prefix)
{
	return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0;
}
