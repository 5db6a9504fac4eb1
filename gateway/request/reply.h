/*
 * Answers. Only await_send() suspends: the others prepare the answer, and dispatch.c sends it
 * with one system call after the handler has returned.
 *
 *   reply_header(rq, "Docker-Content-Digest", "%s", text);
 *   return reply(rq, 201);
 *
 * Large answers are streamed:
 *
 *   reply_start(rq, 200, "application/octet-stream", size);
 *   while ((rc = await_blob_piece(reader, &b)) > 0)
 *           if ((rc = await_send(rq, b->data, b->len)) < 0) …
 *   return rc < 0 ? reply_failure(rq, rc, "sending the blob") : 200;
 *
 * Every function that ends an answer returns the status, for the handler to return. Date,
 * X-Request-Id, Content-Length, Connection and the usual headers of the API are added
 * automatically.
 */
#pragma once

#include <stdarg.h>
#include <stdint.h>

#include "gateway/request/request.h"

/* In logs, and to handlers: the client went away before there was an answer. */
#define STATUS_GONE 499

/* Codes of the registry's error body (OCI distribution-spec, "Error Codes", and ours). */
enum error_code {
#define ERROR_CODE(code, status, text) code,
#include "gateway/request/error_code_table.h"
#undef ERROR_CODE
	ERROR_CODE_COUNT
};

/* Add a header to the answer. A value with control characters is dropped and logged. */
void reply_header(struct request *rq, const char *name, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Replaces the default of Cache-Control: no-store, unless the response is an error. */
void reply_allow_caching(struct request *rq, enum http_caching caching);

/*
 * Add a warning that clients print after a success (OCI distribution-spec, "Warnings"). All
 * warnings of an answer have at most 4096 bytes; further ones are left out.
 */
void reply_warning(struct request *rq, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Without a body. */
int reply(struct request *rq, int status);
/* With a small body, which must live as long as the arena (or be static). HEAD: only its size.
 */
int reply_bytes(struct request *rq, int status, const char *type, const void *data, size_t len);

/* A streamed answer of unknown length: call await_send_end() after the last byte. */
#define REPLY_UNTIL_END (-1)

/* Open a streamed answer of exactly `length` bytes. type may be NULL (set by reply_header()).
 */
void reply_start(struct request *rq, int status, const char *type, int64_t length);
/*
 * Send bytes; 0 once the socket has taken them all, so that the memory is yours again. The head
 * goes with the first ones. For HEAD the bytes are dropped: better do not fetch them. Never
 * more than was announced. ERR_PEER_GONE, -ETIMEDOUT (no progress), -ECANCELED.
 */
int await_send(struct request *rq, const void *data, size_t len) MUST_CHECK;
/* With REPLY_UNTIL_END: that was all. Without it the client learns that something is missing.
 */
int await_send_end(struct request *rq) MUST_CHECK;
/*
 * The same with bytes of files, as `next` tells them from 0 on; how many were sent. Only if the
 * request's stream has sends_files, and after the first bytes.
 */
int64_t await_send_file(struct request *rq, file_range_fn *next, void *arg) MUST_CHECK;
/* The same for up to SEND_PARTS pieces of memory at once. */
int await_send_parts(struct request *rq, const struct iovec *parts, int count) MUST_CHECK;

/*
 * The client's mistake, worded for the client: the registry's error body with the code's usual
 * status. fmt may be NULL for the code's usual text. Headers set before (a challenge, a Range)
 * are sent with it. The message stands in the status line as well, because clients show nothing
 * else of a 5xx and after a HEAD. It also goes to the access log: no secrets in it.
 */
int reply_error(struct request *rq, enum error_code code, const char *fmt, ...)
	PRINTF_LIKE(3, 4);
/* With another status, and a detail (JSON text, or NULL). */
int reply_error_with(struct request *rq, int status, enum error_code code,
		     const char *detail_json, const char *fmt, ...) PRINTF_LIKE(5, 6);
/* Several errors of one code, as {"errors":[…]}: details are JSON texts. */
int reply_errors(struct request *rq, enum error_code code, const char *const *details_json,
		 unsigned count);

/*
 * 413 for a layer over a limit. SIZE_INVALID is the second error and DENIED the first: after
 * any other one docker sends the layer again, five times in all.
 */
int reply_too_large(struct request *rq, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* In the format of the path's API: registry, REST or text. For code that all routes share.
 */
int reply_error_by_kind(struct request *rq, enum error_code code, const char *fmt, ...)
	PRINTF_LIKE(3, 4);

/*
 * Formats the message of the error response that follows. Every error function with a format
 * calls it. The format may begin with a code and the names of its arguments (`_` skips one),
 * which a REST response sends as message_code and message_params:
 *
 *   reply_api_error(rq, 409, "[user_active login] The user %s is active", login);
 */
const char *reply_message(struct request *rq, const char *fmt, ...) PRINTF_LIKE(2, 3);
const char *reply_vmessage(struct request *rq, const char *fmt, va_list args) PRINTF_LIKE(2, 0);
/* The same for a message without parameters, such as one from a table. */
const char *reply_constant(struct request *rq, const char *text);
/* Those two JSON members, or "" unless `message` is the last result that had a code. */
const char *reply_message_members(struct request *rq, const char *message);

/* The documentation_url of an error: a section of the manual, or of the help page. */
const char *reply_documentation(struct request *rq, int status);
/* The REST body {message, documentation_url, status}. */
int reply_api_error(struct request *rq, int status, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* 404 for a package that does not exist, or that the caller may not see. */
int reply_package_not_found(struct request *rq);
/* With "errors": a JSON array of one object, as text. */
int reply_api_errors(struct request *rq, int status, const char *errors_json, const char *fmt,
		     ...) PRINTF_LIKE(4, 5);

/*
 * Adds the challenge of a 401 below /api/v3: programs answer Basic with a token. A page of ours
 * gets none, for the browser would open its own password window and keep the page waiting.
 */
void reply_challenge_basic(struct request *rq);

/*
 * A failure of ours or of PostgreSQL or storage, logged once with what was being done ("reading
 * the manifest"). Before anything was sent, headers set so far are dropped, and the answer is
 * 503 UNAVAILABLE with Retry-After. When `rc` came from reading the body it is 408, 400 or 413,
 * or none when the client is gone. When a part of the answer was sent, the connection is cut,
 * so that the client sees that the answer is incomplete. Returns the status, never 0.
 */
int reply_failure(struct request *rq, int rc, const char *doing);

/* For the access log: the code of an error answer, also of one without a body. */
const char *reply_error_code(const struct request *rq);

/* For reply.c: headers that every answer has; once, before the head is sent. */
void reply_add_common_headers(struct request *rq);
/* Send the answer that the functions above have prepared; does nothing when it was sent or the
 * client is gone.
 */
int await_reply_flush(struct request *rq) MUST_CHECK;

/* JSON string literal, quoted and escaped; bytes that are not UTF-8 become U+FFFD. */
const char *reply_json_string(struct arena *a, const char *text);
