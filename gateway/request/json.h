/*
 * JSON in and out of handlers: bodies of REST requests, answers built with jansson.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "gateway/request/request.h"
#include "gateway/request/time.h"

/* Bodies of REST requests are small. */
#define API_BODY_MAX (1024 * 1024)

/*
 * The request's parameters as an object that lives as long as the arena: its JSON body and its
 * query together (gateway/request/params.h). 0, or the status of an error answer (400 for
 * invalid JSON or a missing body, 413, 415, 422).
 */
int await_api_json(struct request *rq, json_t **out) MUST_CHECK;
/* The same with `scale` times the limits on bytes and values. */
int await_api_json_scaled(struct request *rq, size_t scale, json_t **out) MUST_CHECK;

/* strict_json_object(), on the compute thread if the text is large. It also returns the errors
 * of await_compute(). */
int await_json_object(struct request *rq, struct slice text, size_t max_values, json_t **out,
		      const char **why) MUST_CHECK;

/* Answer with a JSON value; its reference is taken over. A GET may be conditional: 200 is then
 * 304 (gateway/request/head.h). */
int api_json_reply(struct request *rq, int status, json_t *json);

/* The same for JSON as text, which lives as long as the arena. */
int api_json_reply_text(struct request *rq, int status, const char *text, size_t len);

/* As the two above, for responses that can have megabytes: a large one is serialized, hashed
 * and compressed on the compute thread. */
int await_api_json_reply(struct request *rq, int status, json_t *json);
int await_api_json_reply_text(struct request *rq, int status, struct slice text);

/* A text member: NULL when absent or null. When it is something else, or is required and
 * missing or empty, *status becomes that of the error answer (422); check it once, at the end.
 */
const char *api_json_text(struct request *rq, const json_t *body, const char *resource,
			  const char *field, bool required, int *status);

/* The same for an optional one whose limit counts bytes, which OpenAPI cannot declare. */
const char *api_json_short_text(struct request *rq, const json_t *body, const char *resource,
				const char *field, size_t max, int *status);

/* The new text of a member: NULL if it is absent, and "" if it is null. */
const char *api_json_change(const json_t *body, const char *field);

/*
 * 422 "Validation Failed" with one error {resource, field, code, message}. The message says
 * what would be valid, out of the description (gateway/request/params.h).
 */
int api_json_invalid(struct request *rq, const char *resource, const char *field,
		     const char *code);
/*
 * The same with the code "invalid" and a sentence part that says what would be valid: for what
 * the description does not know, such as what is there and what is not.
 */
int api_json_wrong(struct request *rq, const char *resource, const char *field, const char *fmt,
		   ...) PRINTF_LIKE(4, 5);
/* Likewise, with another code. */
int api_json_refuse(struct request *rq, const char *resource, const char *field,
		    const char *code, const char *words);

/* reply_message_members() as a new object, for a message in a successful response. */
json_t *api_json_message_code(struct request *rq, const char *message);

/* null for "". */
json_t *api_json_maybe(const char *text);
