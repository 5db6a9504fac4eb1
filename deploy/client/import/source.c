/* The source of this import, which every stage reads. sources.c fills it in. */
#include <ctype.h>

#include "deploy/client/import/import.h"

struct source source;

static bool is_padded(const char *text)
{
	return text != NULL && (isblank((unsigned char)text[0]) ||
				isblank((unsigned char)text[strlen(text) - 1]));
}

void hint_at_padded_login(void)
{
	if (is_padded(source.username) || is_padded(source.password))
		set_hint("The username or the password begins or ends with a space or a tab. "
			 "Remove it unless it is part of the login.");
}

const char *visibility_of(const json_t *object)
{
	if (source.kind == KIND_HARBOR)
		return equal(text_at(object, "metadata.public"), "true") ? "public" : "private";
	if (source.kind == KIND_HUB && !json_is_boolean(member(object, "is_private")))
		return NULL;
	if (source.kind == KIND_HUB)
		return true_at(object, "is_private") ? "private" : "public";
	return string_at(object, "visibility");
}
