/*
 * Log lines in logfmt on stderr: one line for each event, `key=value` pairs after a short
 * message.
 *
 *   ts=2026-01-02T03:04:05.678Z level=info proc=storage-1 rq=4f1c… msg="segment sealed"
 * segment=17
 *
 * log_info("segment sealed", "segment=%llu live=%zu", id, live): the message, then a printf
 * format for the pairs, which may be NULL. Values from outside go through log_quote(). The id
 * of the current request is added automatically. Any thread may log; a line is written with one
 * write(2). Tokens are masked and control characters are escaped anywhere in the line.
 */
#pragma once

#include <stddef.h>

#include "proto/base/err.h"

enum log_level { LOG_DEBUG, LOG_INFO, LOG_WARN, LOG_ERROR };

/* Name of the process as it stands in every line, e.g. "gateway-1/2"; copied. */
void log_open(const char *proc, enum log_level level);
/* From now on lines are JSON objects. */
void log_use_json(bool json);
/*
 * Turns a line of pairs, without its end, into an object in `out`, and returns its length.
 * Pairs stay in their order. `fmt`: the format of the pairs after the message, which tells
 * numbers from texts; or NULL. What does not fit is left out.
 */
size_t log_json(const char *line, size_t len, const char *fmt, char *out, size_t size);
const char *log_proc(void);
bool log_enabled(enum log_level level);
/* "debug", "info", "warn", "error" → level; ERR_SYNTAX otherwise. */
int log_level_parse(const char *text, enum log_level *out) MUST_CHECK;

void log_line(enum log_level level, const char *msg, const char *fmt, ...) PRINTF_LIKE(3, 4);

#define log_debug(...) log_at(LOG_DEBUG, __VA_ARGS__)
#define log_info(...)  log_at(LOG_INFO, __VA_ARGS__)
#define log_warn(...)  log_at(LOG_WARN, __VA_ARGS__)
#define log_error(...) log_at(LOG_ERROR, __VA_ARGS__)
#define log_at(level, ...)                            \
	do {                                          \
		if (log_enabled(level))               \
			log_line(level, __VA_ARGS__); \
	} while (0)

/*
 * Quote text from outside for a line: control characters, quotes and bytes that are not UTF-8
 * are escaped, long text is cut. Returns buf. A buf of 4 × len + 3 bytes never cuts.
 */
const char *log_quote(char *buf, size_t size, const char *text, size_t len);

/*
 * Masks credentials in place, in every line and in text that is stored for display: Packhouse
 * tokens, the same in a Basic credential, and JSON Web Tokens, also where they are
 * percent-encoded. A complete Packhouse token keeps its last eight characters, which identify
 * it (proto/model/token_shape.h).
 */
void redact_tokens(char *text);

/*
 * Id of the request that this thread works for ("" for none). For tasks it is set
 * automatically; callbacks that work for one request set it themselves. The text is not copied.
 */
#define LOG_RQ_MAX 40 /* longest request id, with its NUL */
void log_set_rq(const char *rq);
const char *log_rq(void);
