/*
 * A scan over the raw bytes counts brackets and commas outside of strings first. It need not
 * understand more than that: whatever is no JSON is refused by jansson afterwards, and for what
 * is JSON the counts are exact upper bounds of depth and number of values.
 */
#include "proto/json/strict_json.h"

#include <string.h>

#include "proto/base/utf8.h"
#include "proto/json/json_text.h"

int strict_json_bounds(struct arena *a, const char *text, size_t len, size_t max_values,
		       const char **why)
{
	size_t depth = 0, values = 1;
	bool quoted = false;

	for (size_t i = 0; i < len; i++) {
		char c = text[i];

		if (quoted) {
			if (c == '\\')
				i++;
			else if (c == '"')
				quoted = false;
			continue;
		}
		if (c == '"') {
			quoted = true;
		} else if (c == '{' || c == '[') {
			values++;
			if (++depth > STRICT_JSON_DEPTH) {
				*why = arena_printf(
					a, "the JSON is nested more than %d levels deep",
					STRICT_JSON_DEPTH);
				return ERR_LIMIT;
			}
		} else if (c == '}' || c == ']') {
			if (depth > 0)
				depth--;
		} else if (c == ',') {
			values++;
		}
		if (values > max_values) {
			*why = arena_printf(a, "the JSON contains more than %zu values",
					    max_values);
			return ERR_LIMIT;
		}
	}
	return 0;
}

static int load(struct arena *a, const char *text, size_t len, size_t max_values, size_t flags,
		json_t **out, const char **why)
{
	json_t *json;
	int rc;

	*out = NULL;
	rc = strict_json_bounds(a, text, len, max_values, why);
	if (rc < 0)
		return rc;
	rc = json_text_parse(a, (struct slice){text, len}, flags, &json, why);
	if (rc < 0)
		return rc;
	if (!json_is_object(json)) {
		*why = "expected a JSON object";
		return ERR_SYNTAX;
	}
	*out = json;
	return 0;
}

int strict_json_object(struct arena *a, const char *text, size_t len, size_t max_values,
		       json_t **out, const char **why)
{
	return load(a, text, len, max_values, JSON_REJECT_DUPLICATES, out, why);
}

/* Of the escape \\uXXXX that begins at `at`; -1: it is none. */
static int escaped(const char *at, const char *end)
{
	int value = 0;

	if (end - at < 6 || at[0] != '\\' || at[1] != 'u')
		return -1;
	for (int i = 2; i < 6; i++) {
		char c = at[i];
		int digit = c >= '0' && c <= '9'   ? c - '0'
			    : c >= 'a' && c <= 'f' ? c - 'a' + 10
			    : c >= 'A' && c <= 'F' ? c - 'A' + 10
						   : -1;

		if (digit < 0)
			return -1;
		value = value * 16 + digit;
	}
	return value;
}

/* Mends an escape in its place; how many bytes it has. */
static size_t mend_escape(char *at, const char *end)
{
	int first = escaped(at, end);
	int second = first < 0 ? -1 : escaped(at + 6, end);

	if (first < 0)
		return end - at > 1 ? 2 : 1;
	if (first >= 0xd800 && first < 0xdc00 && second >= 0xdc00 && second < 0xe000)
		return 12;
	if (first == 0 || (first >= 0xd800 && first < 0xe000))
		memcpy(at, "\\ufffd", 6);
	return 6;
}

static const char *repair_text(struct arena *a, const char *text, size_t len)
{
	char *mended = arena_memdup(a, text, len); /* with a NUL behind it */
	char *at = mended, *end = mended + len;

	while (at < end) {
		size_t n = *at == '\\' ? mend_escape(at, end) : utf8_length(at);

		if (n == 0)
			*at = '?';
		at += n == 0 ? 1 : n;
	}
	return mended;
}

int loose_json_object(struct arena *a, const char *text, size_t len, size_t max_values,
		      json_t **out, const char **why)
{
	return load(a, repair_text(a, text, len), len, max_values, JSON_DECODE_INT_AS_REAL, out,
		    why);
}

int loose_json_unique(struct arena *a, const char *text, size_t len, size_t max_values,
		      json_t **out, const char **why)
{
	return load(a, repair_text(a, text, len), len, max_values,
		    JSON_DECODE_INT_AS_REAL | JSON_REJECT_DUPLICATES, out, why);
}

const char *strict_json_text(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}
