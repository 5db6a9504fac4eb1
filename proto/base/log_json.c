/*
 * Converts log lines to JSON for log.format=json.
 *
 * The finished text line is parsed, because callers pass a format string instead of separate
 * fields. log_quote() has quoted all external values. An unquoted value ends at the next `
 * key=`, so it may contain spaces.
 */
#include <stdio.h>
#include <string.h>

#include "proto/base/log.h"
#include "proto/base/utf8.h"

struct text {
	const char *at;
	size_t len;
};

struct output {
	char *at;
	size_t used, size;
	bool full;
};

static void put(struct output *o, const char *text, size_t len)
{
	if (o->full || o->used + len > o->size) {
		o->full = true;
		return;
	}
	memcpy(o->at + o->used, text, len);
	o->used += len;
}

static bool is_key_char(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
}

/* Returns the length of a leading `key=` without the `=`, or 0 if there is none. */
static size_t key_length(const char *at, const char *end)
{
	const char *p = at;

	while (p < end && is_key_char(*p))
		p++;
	return p < end && *p == '=' ? (size_t)(p - at) : 0;
}

/* Reads a value and advances *at past it. If *quoted is set, the value is still escaped. */
static struct text read_value(const char **at, const char *end, bool *quoted)
{
	const char *begin = *at, *p = begin;

	*quoted = p < end && *p == '"';
	if (*quoted) {
		for (p = ++begin; p < end && *p != '"'; p++)
			p += *p == '\\' && p + 1 < end;
		*at = p < end ? p + 1 : end;
		return (struct text){begin, (size_t)(p - begin)};
	}
	while (p < end && (*p != ' ' || key_length(p + 1, end) == 0))
		p++;
	*at = p;
	return (struct text){begin, (size_t)(p - begin)};
}

/* Does the format print this key's value as a number? */
static bool is_number(const char *fmt, struct text key)
{
	const char *p = fmt;

	while (p != NULL && *p != '\0') {
		const char *next = strchr(p, ' ');

		if (strncmp(p, key.at, key.len) == 0 && strncmp(p + key.len, "=%", 2) == 0) {
			p += key.len + 2;
			p += strspn(p, "+-0123456789.lzjth");
			return *p != '\0' && strchr("diuf", *p) != NULL;
		}
		p = next != NULL ? next + 1 : NULL;
	}
	return false;
}

/*
 * Writes one character or one log_quote() escape. Returns the number of input bytes consumed.
 */
static size_t put_char(struct output *o, const char *at, size_t len, bool quoted)
{
	char code[8];
	size_t n = utf8_length_in(at, len);

	if (quoted && len >= 2 && at[0] == '\\' && at[1] != 'x') {
		put(o, at, 2); /* \" and \\ */
		return 2;
	}
	if (quoted && len >= 4 && at[0] == '\\') {
		snprintf(code, sizeof(code), "\\u00%.2s", at + 2);
		put(o, code, 6);
		return 4;
	}
	if (n == 0 || (unsigned char)*at < 0x20) {
		snprintf(code, sizeof(code), "\\u%04x", (unsigned char)*at);
		put(o, code, 6);
		return 1;
	}
	if (*at == '"' || *at == '\\')
		put(o, "\\", 1);
	put(o, at, n);
	return n;
}

static void put_pair(struct output *o, struct text key, struct text value, bool quoted,
		     bool number)
{
	put(o, o->used == 1 ? "\"" : ",\"", o->used == 1 ? 1 : 2);
	put(o, key.at, key.len);
	put(o, number ? "\":" : "\":\"", number ? 2 : 3);
	for (size_t i = 0; i < value.len;)
		i += put_char(o, value.at + i, value.len - i, quoted);
	if (!number)
		put(o, "\"", 1);
}

size_t log_json(const char *line, size_t len, const char *fmt, char *out, size_t size)
{
	struct output o = {.at = out,
			   .size = size - 1}; /* reserve a byte for the closing brace */
	const char *at = line, *end = line + len;

	put(&o, "{", 1);
	while (at < end) {
		struct text key = {"text", 4}, value;
		size_t n = key_length(at, end), before = o.used;
		bool quoted;

		if (n > 0) {
			key = (struct text){at, n};
			at += n + 1;
		}
		value = read_value(&at, end, &quoted);
		put_pair(&o, key, value, quoted,
			 value.len > 0 && !quoted && is_number(fmt, key));
		if (o.full) {
			o.used = before;
			break;
		}
		at += at < end;
	}
	out[o.used++] = '}';
	return o.used;
}
