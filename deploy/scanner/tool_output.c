/* A streaming reader on top of jansson, and the cleanup of error messages. */
#include "deploy/scanner/tool_output.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/utf8.h"

constexpr size_t VALUE_MAX = 32 << 20; /* a package with 100,000 files has about 20 MiB */
constexpr int LINE_MAX_LEN = 500;
#define MALFORMED "it is not valid JSON"

struct reader {
	const char *at, *end;
	const char *error;
};

static char peek(struct reader *r)
{
	while (r->at < r->end && isspace((unsigned char)*r->at))
		r->at++;
	return r->at < r->end ? *r->at : '\0';
}

static bool accept_char(struct reader *r, char c)
{
	if (peek(r) != c)
		return false;
	r->at++;
	return true;
}

/* Finds the end of the value at `at` without validating it. */
static const char *value_end(const char *at, const char *end)
{
	bool in_string = false;

	for (size_t depth = 0; at < end; at++) {
		if (in_string && *at == '\\' && at + 1 < end)
			at++;
		else if (*at == '"')
			in_string = !in_string;
		else if (in_string)
			continue;
		else if (*at == '{' || *at == '[')
			depth++;
		else if (depth == 0 && (*at == ',' || *at == ':' || *at == '}' || *at == ']'))
			break;
		else if (*at == '}' || *at == ']')
			depth--;
	}
	return at;
}

static json_t *parse_without_nul(const char *text, size_t len)
{
	char *copy = memcpy(xmalloc(len + 1), text, len);
	json_t *value;

	for (size_t i = 0; i + 6 <= len; i++)
		if (copy[i] == '\\' && memcmp(copy + ++i, "u0000", 5) == 0)
			memcpy(copy + i, (char[]){'u', 'f', 'f', 'f', 'd'}, 5);
	value = json_loadb(copy, len, JSON_DECODE_ANY, NULL);
	free(copy);
	return value;
}

static json_t *read_value(struct reader *r)
{
	const char *start = r->at;
	size_t len = (size_t)((r->at = value_end(start, r->end)) - start);
	json_t *value = len <= VALUE_MAX ? parse_without_nul(start, len) : NULL;

	if (value == NULL)
		r->error = len <= VALUE_MAX ? MALFORMED : "one of its entries exceeds 32 MiB";
	return value;
}

static void visit_value(struct reader *r, const char *member, json_visitor *visit,
			void *context)
{
	json_t *value = read_value(r);

	if (value != NULL)
		r->error = visit(context, member, value);
	json_decref(value);
}

static void visit_member(struct reader *r, const char *member, json_visitor *visit,
			 void *context)
{
	if (!accept_char(r, '[')) {
		visit_value(r, member, visit, context);
		return;
	}
	r->error = visit(context, member, NULL);
	if (accept_char(r, ']'))
		return;
	for (bool more = true; r->error == NULL && more; more = accept_char(r, ','))
		visit_value(r, member, visit, context);
	if (r->error == NULL && !accept_char(r, ']'))
		r->error = MALFORMED;
}

const char *json_stream(struct slice text, json_visitor *visit, void *context)
{
	struct reader r = {text.data, text.data + text.len, NULL};

	if (!accept_char(&r, '{'))
		return MALFORMED;
	for (bool more = peek(&r) != '}'; r.error == NULL && more;
	     more = accept_char(&r, ',')) {
		json_t *name = read_value(&r);

		if (json_is_string(name) && accept_char(&r, ':'))
			visit_member(&r, json_string_value(name), visit, context);
		else
			r.error = MALFORMED;
		json_decref(name);
	}
	if (r.error == NULL && (!accept_char(&r, '}') || peek(&r) != '\0' || r.at != r.end))
		return MALFORMED;
	return r.error;
}

const char *text_member(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text != NULL ? text : "";
}

char *canonical_json(const json_t *value)
{
	char *text = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);

	if (text == NULL)
		fatal("out of memory");
	return text;
}

/* The length of a color code, or of the prefix that syft and grype give their log lines. */
static size_t decoration_length(const char *at)
{
	if (at[0] == '\033' && at[1] == '[') {
		size_t len = 2 + strspn(at + 2, "0123456789;");

		return at[len] == 'm' ? len + 1 : 0;
	}
	if (at[0] == '[' && strspn(at + 1, "0123456789") == 4 &&
	    strncmp(at + 5, "] ERROR", 7) == 0)
		return 12;
	return 0;
}

const char *error_line(struct arena *a, struct slice errors)
{
	const char *at = arena_memdup(a, errors.data, errors.len), *end = at + errors.len;
	char *line = arena_alloc(a, errors.len + 1), escape[ESCAPE_MAX];
	size_t len = 0, start;

	for (size_t step; at < end; at += step) {
		if ((step = decoration_length(at)) > 0)
			continue;
		step = escape_char(at, (size_t)(end - at), escape);
		if (escape[0] == '\0' && *at != ' ') {
			memcpy(line + len, at, step);
			len += step;
		} else if (len > 0 && line[len - 1] != ' ') {
			line[len++] = ' ';
		}
	}
	if (len > 0 && line[len - 1] == ' ')
		line[--len] = '\0';
	if (len <= LINE_MAX_LEN)
		return len > 0 ? line : "no error message";
	/* Go programs print the cause of an error last. */
	for (start = len - LINE_MAX_LEN; (line[start] & 0xC0) == 0x80;)
		start++;
	return arena_printf(a, "...%s", line + start);
}
