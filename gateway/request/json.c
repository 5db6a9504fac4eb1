/* Parsing with the bounds of strict_json.h; answers are printed once and kept in the arena. */
#include "gateway/request/json.h"

#include <stdarg.h>
#include <string.h>

#include "gateway/request/head.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/text/gzip.h"
#include "gateway/text/json_print.h"
#include "proto/base/plain_text.h"
#include "proto/base/utf8.h"
#include "proto/compute/compute.h"
#include "proto/json/strict_json.h"

constexpr int API_VALUES_MAX = 20000;

/* Clients that send JSON under a form's type (curl -d) are taken at their word. */
static bool type_fine(const char *type)
{
	static const char *const known[] = {"application/json", "application/vnd.github",
					    "application/x-www-form-urlencoded", "text/plain"};

	if (type == NULL)
		return true;
	for (size_t i = 0; i < countof(known); i++) {
		if (strncasecmp(type, known[i], strlen(known[i])) == 0)
			return true;
	}
	return false;
}

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static struct slice trimmed(struct slice body)
{
	while (body.len > 0 && is_blank(body.data[body.len - 1]))
		body.len--;
	while (body.len > 0 && is_blank(*body.data))
		body = (struct slice){body.data + 1, body.len - 1};
	return body;
}

/* Programs that always send a body send one of these with what takes no parameters. */
static bool says_nothing(struct slice body)
{
	static const char *const empty[] = {"", "null", "[]"};

	body = trimmed(body);
	for (size_t i = 0; i < countof(empty); i++)
		if (body.len == strlen(empty[i]) && memcmp(body.data, empty[i], body.len) == 0)
			return true;
	return false;
}

struct parse_job {
	struct arena *arena;
	struct slice text;
	size_t max_values;
	json_t **out;
	const char **why;
	int rc;
};

static void run_parse(void *arg)
{
	struct parse_job *job = arg;

	job->rc = strict_json_object(job->arena, job->text.data, job->text.len, job->max_values,
				     job->out, job->why);
}

int await_json_object(struct request *rq, struct slice text, size_t max_values, json_t **out,
		      const char **why)
{
	struct parse_job job = {
		compute_arena(rq->arena, text.len), text, max_values, out, why, 0};
	int rc = await_compute(text.len, run_parse, &job);

	return rc < 0 ? rc : job.rc;
}

int await_api_json(struct request *rq, json_t **out)
{
	bool large = rq->match.route != NULL && (rq->match.route->flags & LARGE_BODY) != 0;

	return await_api_json_scaled(rq, large ? 2 : 1, out);
}

int await_api_json_scaled(struct request *rq, size_t scale, json_t **out)
{
	struct slice body;
	const char *why;
	int rc;

	if (rq->said != NULL) {
		*out = rq->said;
		return 0;
	}
	if (request_body_length(rq) != 0 && !type_fine(request_header(rq, "Content-Type")))
		return reply_api_error(rq, 415,
				       "Unsupported Media Type: send application/json");
	rc = await_body_all(rq, scale * API_BODY_MAX, &body);
	if (rc == ERR_LIMIT && api_params_too_large(rq) != NULL)
		return reply_api_error(rq, 413, "[too_large] %s", api_params_too_large(rq));
	if (rc == ERR_LIMIT)
		return reply_api_error(rq, 413,
				       "[too_large] The request body must not exceed %zu bytes",
				       scale * API_BODY_MAX);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the body");
	if ((rc = await_body_authorize(rq)) != 0)
		return rc;
	if (plain_text(rq->arena, body.data, body.len, &body, &why) < 0)
		return reply_api_error(rq, 400, "Problems parsing JSON: %s", why);
	if (trimmed(body).len == 0 && api_params_need_body(rq))
		return reply_api_error(
			rq, 400,
			"The request body is empty, and nothing was changed: this PUT "
			"requires a JSON object. If you used curl -d @FILE, check the file "
			"name");
	if (says_nothing(body) && api_params_need_body(rq))
		return reply_api_error(rq, 400, "The request body is not a JSON object");
	if (body.len == 0 || (api_params_closed(rq) && says_nothing(body)))
		body = (struct slice){"{}", 2};
	rc = await_json_object(rq, body, scale * API_VALUES_MAX, out, &why);
	if (rc == ERR_LIMIT || rc == ERR_SYNTAX)
		return reply_api_error(rq, rc == ERR_LIMIT ? 413 : 400,
				       "Problems parsing JSON: %s", why);
	if (rc < 0)
		return reply_failure(rq, rc, "parsing the body");
	return api_params_merge(rq, out);
}

int api_json_reply(struct request *rq, int status, json_t *json)
{
	const char *text = json_print(rq->arena, json);

	json_decref(json);
	if (text == NULL)
		return reply_failure(rq, ERR_CORRUPT, "writing the response");
	return api_json_reply_text(rq, status, text, strlen(text));
}

/*
 * Answers to GET are packed for clients that take them so. Others may hold a secret beside what
 * the client has sent, and the packed size would tell whether they are alike (BREACH).
 */
int api_json_reply_text(struct request *rq, int status, const char *text, size_t len)
{
	bool reads = (rq->head->method & (METHOD_GET | METHOD_HEAD)) != 0;
	struct slice body = {text, len};

	if (status == 200 && reads && api_head_same(rq, text, len))
		return reply(rq, 304);
	if (reads && gzip_accepted(request_header(rq, "Accept-Encoding")) &&
	    gzip_compress(rq->arena, text, len, &body) == 0)
		reply_header(rq, "Content-Encoding", "gzip");
	return reply_bytes(rq, status, "application/json; charset=utf-8", body.data, body.len);
}

struct reply_job {
	struct request *rq;
	int status;
	json_t *json; /* NULL: send the text */
	struct slice text;
};

static void run_reply(void *arg)
{
	struct reply_job *job = arg;

	job->status = job->json != NULL ? api_json_reply(job->rq, job->status, job->json)
					: api_json_reply_text(job->rq, job->status,
							      job->text.data, job->text.len);
}

static int await_reply_job(struct reply_job *job, size_t bytes)
{
	int rc = await_compute(bytes, run_reply, job);

	if (rc == 0)
		return job->status;
	json_decref(job->json);
	return reply_failure(job->rq, rc, "writing the response");
}

/* A callback of json_dump_callback() that stops it once the text is known to be large. */
static int count_bytes(const char *, size_t len, void *arg)
{
	size_t *bytes = arg;

	*bytes += len;
	return *bytes < COMPUTE_MIN_BYTES ? 0 : -1;
}

int await_api_json_reply(struct request *rq, int status, json_t *json)
{
	size_t bytes = 0;

	if (json_dump_callback(json, count_bytes, &bytes, JSON_COMPACT) == 0 ||
	    bytes < COMPUTE_MIN_BYTES)
		return api_json_reply(rq, status, json);
	return await_reply_job(&(struct reply_job){.rq = rq, .status = status, .json = json},
			       bytes);
}

int await_api_json_reply_text(struct request *rq, int status, struct slice text)
{
	return await_reply_job(&(struct reply_job){.rq = rq, .status = status, .text = text},
			       text.len);
}

/* The array "errors" with its one element; words may be NULL. */
static const char *one_error(struct request *rq, const char *resource, const char *field,
			     const char *code, const char *words)
{
	return arena_printf(
		rq->arena, "[{\"resource\":%s,\"field\":%s,\"code\":%s%s%s}]",
		reply_json_string(rq->arena, resource), reply_json_string(rq->arena, field),
		reply_json_string(rq->arena, code), words != NULL ? ",\"message\":" : "",
		words != NULL ? reply_json_string(rq->arena, words) : "");
}

/* The codes that explain the syntax of a field. A row without a resource applies to all. */
static const struct {
	const char *resource, *field, *code;
} syntax_codes[] = {
	{NULL, "base_package", "[full_package_name_invalid] "},
	{NULL, "creator", "[login_invalid] "},
	{NULL, "digest", "[digest_invalid] "},
	{NULL, "homepage", "[url_invalid] "},
	{NULL, "last_pulled_before", "[time_invalid] "},
	{NULL, "login", "[login_invalid] "},
	{NULL, "older_than", "[time_invalid] "},
	{NULL, "owner", "[login_invalid] "},
	{NULL, "source_url", "[url_invalid] "},
	{NULL, "tag", "[tag_invalid] "},
	{NULL, "unused_since", "[time_invalid] "},
	{"Copy", "package", "[full_package_name_invalid] "},
	{"Package", "name", "[package_name_invalid] "},
	{"Package", "q", "[search_invalid] "},
	{"Package", "repository", "[repository_name_invalid] "},
	{"PackageRole", "pattern", "[package_pattern_invalid] "},
	{"Repository", "name", "[repository_characters_invalid] "},
	{"Repository", "new_name", "[repository_characters_invalid] "},
	{"Scanner", "name", "[scanner_name_invalid] "},
};

int api_json_invalid(struct request *rq, const char *resource, const char *field,
		     const char *code)
{
	bool taken = strcmp(code, "already_exists") == 0;
	const char *words;

	for (size_t i = 0; i < countof(syntax_codes); i++)
		if (strcmp(syntax_codes[i].field, field) == 0 &&
		    strcmp(syntax_codes[i].resource ?: resource, resource) == 0)
			reply_constant(rq, syntax_codes[i].code);
	words = taken ? NULL : api_params_fit(rq, field);
	if (taken || strcmp(code, "missing_field") == 0)
		reply_constant(rq, taken ? "[value_taken] " : "[value_required] ");
	return reply_api_errors(rq, 422, one_error(rq, resource, field, code, words),
				"Validation Failed");
}

static int reject_field(struct request *rq, const char *resource, const char *field,
			const char *code, const char *words)
{
	return reply_api_errors(rq, 422, one_error(rq, resource, field, code, words),
				"Validation Failed: %s: %s", field, words);
}

int api_json_refuse(struct request *rq, const char *resource, const char *field,
		    const char *code, const char *words)
{
	return reject_field(rq, resource, field, code, reply_constant(rq, words));
}

int api_json_wrong(struct request *rq, const char *resource, const char *field, const char *fmt,
		   ...)
{
	const char *words;
	va_list args;

	va_start(args, fmt);
	words = reply_vmessage(rq, fmt, args);
	va_end(args);
	return reject_field(rq, resource, field, "invalid", words);
}

const char *api_json_text(struct request *rq, const json_t *body, const char *resource,
			  const char *field, bool required, int *status)
{
	const json_t *value = json_object_get(body, field);

	if (*status != 0)
		return NULL;
	if (value == NULL || json_is_null(value)) {
		if (required)
			*status = api_json_invalid(rq, resource, field, "missing_field");
		return NULL;
	}
	if (!json_is_string(value) || (required && json_string_length(value) == 0)) {
		*status = api_json_invalid(rq, resource, field, "invalid");
		return NULL;
	}
	return json_string_value(value);
}

const char *api_json_short_text(struct request *rq, const json_t *body, const char *resource,
				const char *field, size_t max, int *status)
{
	const char *words, *text = api_json_text(rq, body, resource, field, false, status);

	if (text == NULL || strlen(text) <= max)
		return text;
	/* The description counts characters, so it cannot explain an excess of bytes. */
	words = utf8_count(text) > max
			? api_params_fit(rq, field)
			: reply_message(
				  rq, "[too_many_bytes limit] is too long (at most %zu bytes)",
				  max);
	*status = reply_api_errors(rq, 422, one_error(rq, resource, field, "too_long", words),
				   "Validation Failed");
	return text;
}

const char *api_json_change(const json_t *body, const char *field)
{
	return json_is_null(json_object_get(body, field)) ? "" : strict_json_text(body, field);
}

json_t *api_json_message_code(struct request *rq, const char *message)
{
	return json_loads(arena_printf(rq->arena, "{%s}", reply_message_members(rq, message)),
			  0, NULL);
}

json_t *api_json_maybe(const char *text)
{
	return *text == '\0' ? json_null() : json_string(text);
}
