/*
 * jansson reports the end of the token that it rejects. The bytes before that position identify
 * the common mistakes, for which its own message would only be "invalid token".
 */
#include "proto/json/json_text.h"

#include <string.h>

#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"

static const struct {
	const char *token, *cause;
} MISTAKES[] = {
	{"/", "JSON has no comments"},
	{"#", "JSON has no comments"},
	{"'", "strings need double quotes, not single quotes"},
	{"\xe2\x80\x9c", "typographic quote; use \" instead"},
	{"\xe2\x80\x9d", "typographic quote; use \" instead"},
	{"\xe2\x80\x9e", "typographic quote; use \" instead"},
	{"\xc2\xa0", "no-break space; use an ordinary space"},
	{"\xef\xbb\xbf", "unexpected byte-order mark"},
};

static bool ends_with(struct slice text, const char *token)
{
	size_t len = strlen(token);

	return text.len >= len && memcmp(text.data + text.len - len, token, len) == 0;
}

/* `read` ends with the rejected token on `line`. Returns the line of a comma before it, or 0.
 */
static int trailing_comma(struct slice read, int line)
{
	if (!ends_with(read, "}") && !ends_with(read, "]"))
		return 0;
	for (read.len--; read.len > 0 && memchr(" \t\r\n", read.data[read.len - 1], 4) != NULL;
	     read.len--)
		line -= ends_with(read, "\n");
	return ends_with(read, ",") ? line : 0;
}

/* jansson's message without the text that it quotes. */
static const char *message_of(struct arena *a, const json_error_t *error)
{
	const char *near = strstr(error->text, " near ");
	size_t len = near != NULL ? (size_t)(near - error->text) : strlen(error->text);

	return arena_memdup(a, error->text, len);
}

static const char *cause_of(struct arena *a, struct slice read, const json_error_t *error)
{
	int comma = trailing_comma(read, error->line);

	switch (json_error_code(error)) {
	case json_error_null_character:
	case json_error_null_byte_in_key:
		return "\\u0000 is not allowed in a string";
	case json_error_premature_end_of_input:
		return "unexpected end of input";
	case json_error_duplicate_key:
		return utf8_valid(error->text) ? arena_strdup(a, error->text)
					       : message_of(a, error);
	default:
		break;
	}
	if (strncmp(error->text, "invalid escape", strlen("invalid escape")) == 0)
		return "invalid escape; write a backslash as \\\\";
	if (comma > 0)
		return arena_printf(a, "trailing comma on line %d; remove it", comma);
	if (json_error_code(error) == json_error_end_of_input_expected && ends_with(read, ","))
		return "trailing comma; remove it";
	for (size_t i = 0; i < countof(MISTAKES); i++)
		if (ends_with(read, MISTAKES[i].token))
			return MISTAKES[i].cause;
	/* After a value, a comma would be valid too, and is usually what is missing. */
	if (strncmp(error->text, "'}' expected", 12) == 0 ||
	    strncmp(error->text, "']' expected", 12) == 0)
		return arena_printf(a, "',' or %s", message_of(a, error));
	return message_of(a, error);
}

int json_text_parse(struct arena *a, struct slice text, size_t flags, json_t **out,
		    const char **why)
{
	json_error_t error;

	*out = json_loadb(text.data, text.len, flags, &error);
	if (*out != NULL) {
		arena_own_json(a, *out);
		return 0;
	}
	if ((size_t)error.position < text.len)
		text.len = (size_t)error.position;
	*why = arena_printf(a, "line %d, column %d: %s", error.line,
			    error.column > 0 ? error.column : 1, cause_of(a, text, &error));
	return ERR_SYNTAX;
}
