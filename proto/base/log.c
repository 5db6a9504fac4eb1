/*
 * A line is built on the stack and written with one write(2): lines of threads and processes do
 * not mix as long as they stay below PIPE_BUF or go to a file opened for appending.
 */
#include "proto/base/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/hex.h"
#include "proto/base/utf8.h"

constexpr int LINE_MAX_BYTES = 4096;

static char proc_name[64] = "packhouse";
static enum log_level lowest = LOG_INFO;
static bool as_json;
static thread_local const char *current_rq = "";

static const char *const LEVEL_NAMES[] = {"debug", "info", "warn", "error"};

void log_open(const char *proc, enum log_level level)
{
	snprintf(proc_name, sizeof(proc_name), "%s", proc);
	lowest = level;
}

void log_use_json(bool json)
{
	as_json = json;
}

const char *log_proc(void)
{
	return proc_name;
}

bool log_enabled(enum log_level level)
{
	return level >= lowest;
}

int log_level_parse(const char *text, enum log_level *out)
{
	for (int i = 0; i < 4; i++) {
		if (strcmp(text, LEVEL_NAMES[i]) == 0) {
			*out = (enum log_level)i;
			return 0;
		}
	}
	return ERR_SYNTAX;
}

void log_set_rq(const char *rq)
{
	current_rq = rq != NULL ? rq : "";
}

const char *log_rq(void)
{
	return current_rq;
}

/* A credential is recognized by a marker followed by a long run of its alphabet. */
constexpr int TOKEN_BODY = 40; /* characters after the marker */
constexpr int TOKEN_KEPT = 8;

static const struct shape {
	const char *marker;
	const char *punctuation; /* allowed besides letters and digits */
	size_t shortest;
} shapes[] = {
	{"ph_", "", TOKEN_BODY / 2},
	{"phs_", "", TOKEN_BODY / 2}, /* of a scanner */
	{"eyJ", "-_.", 40},	      /* {" in base64 */
	/* "ph_" after a colon, at the three alignments of base64 */
	{"OnBoX", "+/-_", 26},
	{"cGhf", "+/-_", 26},
	{"pwaF", "+/-_", 26},
};

/* Returns the character at *at, decoding %XX, and advances unless the text ends there. */
static char next_char(char **at)
{
	char *p = *at;
	int high = p[0] == '%' ? hex_digit(p[1]) : -1;
	int low = high >= 0 ? hex_digit(p[2]) : -1;

	*at += low >= 0 ? 3 : p[0] != '\0';
	return (char)(low >= 0 ? high << 4 | low : p[0]);
}

/* The position after the marker, or NULL if the text does not start with it. */
static char *skip_marker(char *at, const struct shape *s)
{
	for (const char *m = s->marker; *m != '\0'; m++)
		if (next_char(&at) != *m)
			return NULL;
	return at;
}

static bool in_alphabet(char c, const struct shape *s)
{
	return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') ||
	       (c != '\0' && strchr(s->punctuation, c) != NULL);
}

/* Masks the run that starts at `body`, if it is long enough. */
static void mask_run(char *body, const struct shape *s)
{
	bool token = s == &shapes[0];
	char *end = body, *kept = NULL;
	size_t count = 0;

	for (char *at = end; in_alphabet(next_char(&at), s); end = at) {
		if (token && skip_marker(end, s) != NULL)
			break; /* the next token follows directly */
		if (count++ == TOKEN_BODY - TOKEN_KEPT)
			kept = end;
	}
	if (count >= s->shortest)
		memset(body, '*', (size_t)((token && count == TOKEN_BODY ? kept : end) - body));
}

/* The parameter `sig` of an Azure shared access signature. */
static void mask_signatures(char *text)
{
	for (char *at = text; (at = strstr(at, "sig=")) != NULL; at += 4)
		if (at == text || strchr("?&;= \"'", at[-1]) != NULL)
			memset(at + 4, '*', strcspn(at + 4, "&;: \"'\\\n"));
}

void redact_tokens(char *text)
{
	mask_signatures(text);
	/* The first characters of the markers, and of an encoded one. */
	for (char *at = text; (at = strpbrk(at, "peOc%")) != NULL; at++) {
		for (size_t i = 0; i < countof(shapes); i++) {
			char *body = skip_marker(at, &shapes[i]);

			if (body != NULL)
				mask_run(body, &shapes[i]);
		}
	}
}

static size_t print_head(char *line, size_t size, enum log_level level, const char *msg)
{
	struct timespec now;
	struct tm tm;
	char stamp[32];
	int n;

	clock_gettime(CLOCK_REALTIME, &now);
	gmtime_r(&now.tv_sec, &tm);
	strftime(stamp, sizeof(stamp), "%Y-%m-%dT%H:%M:%S", &tm);
	n = snprintf(line, size, "ts=%s.%03ldZ level=%s proc=%s", stamp, now.tv_nsec / 1000000,
		     LEVEL_NAMES[level], proc_name);
	if (current_rq[0] != '\0')
		n += snprintf(line + n, size - (size_t)n, " rq=%s", current_rq);
	n += snprintf(line + n, size - (size_t)n, " msg=\"%s\"", msg);
	return (size_t)n;
}

static void write_line(char *line, size_t used)
{
	line[used++] = '\n';
	/* Without stderr there is nowhere to report the error. */
	if (write(STDERR_FILENO, line, used) < 0)
		return;
}

void log_line(enum log_level level, const char *msg, const char *fmt, ...)
{
	char line[LINE_MAX_BYTES], safe[LINE_MAX_BYTES];
	size_t used = print_head(line, sizeof(line) - 1, level, msg);
	va_list args;
	int n;

	if (fmt != NULL && used + 2 < sizeof(line)) {
		line[used++] = ' ';
		va_start(args, fmt);
		n = vsnprintf(line + used, sizeof(line) - used - 1, fmt, args);
		va_end(args);
		used += n > 0 ? (size_t)n : 0;
	}
	if (used > sizeof(line) - 2)
		used = sizeof(line) - 2;
	used = escape_line(safe, sizeof(safe) - 1, line, used);
	redact_tokens(safe);
	if (as_json)
		write_line(line, log_json(safe, used, fmt, line, sizeof(line) - 1));
	else
		write_line(safe, used);
}

const char *log_quote(char *buf, size_t size, const char *text, size_t len)
{
	const unsigned char *p = (const unsigned char *)text;
	size_t used = 0;

	assert(size >= 8);
	buf[used++] = '"';
	for (size_t i = 0; i < len;) {
		char escape[ESCAPE_MAX];
		size_t n = escape_char(text + i, len - i, escape);

		if (n == 1 && escape[0] != '\0')
			snprintf(escape, sizeof(escape), "\\x%02x", p[i]);
		if (used + 7 + (n > 1 && escape[0] != '\0') > size)
			break;
		if (escape[0] != '\0') {
			used = (size_t)(stpcpy(buf + used, escape) - buf);
			i += n;
			continue;
		}
		if (p[i] == '"' || p[i] == '\\')
			buf[used++] = '\\';
		memcpy(buf + used, p + i, n);
		used += n;
		i += n;
	}
	buf[used++] = '"';
	buf[used] = '\0';
	return buf;
}
