/* The text of UUIDs, with libuuid. */
#include "proto/base/uuid.h"

#include <string.h>
#include <uuid/uuid.h>

char *uuid_text(const unsigned char uuid[UUID_BYTES], char *text)
{
	*text = '\0';
	if (!uuid_is_null(uuid))
		uuid_unparse_lower(uuid, text);
	return text;
}

int uuid_from_text(const char *text, unsigned char uuid[UUID_BYTES])
{
	return strpbrk(text, "ABCDEF") == NULL && uuid_parse(text, uuid) == 0 ? 0 : ERR_SYNTAX;
}

bool uuid_valid(const char *text)
{
	return uuid_from_text(text, (uuid_t){}) == 0;
}
