/*
 * Error answers: the JSON bodies of registry and REST, plain text, and failures (503).
 */
#include <stdarg.h>
#include <string.h>

#include "gateway/manual/operations.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/core/standby.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/utf8.h"

#define RETRY_AFTER "5"

/* Of the words in a status line. */
constexpr size_t LINE_MAX_BYTES = 300;

static const struct {
	const char *code;
	int status;
	const char *text;
} error_codes[] = {
#define ERROR_CODE(code, status, text) {#code, status, text},
#include "gateway/request/error_code_table.h"
#undef ERROR_CODE
};

/* Codes for the access log of REST errors, whose bodies have none. */
static const struct {
	int status;
	const char *code;
} usual[] = {
	{400, "REQUEST_INVALID"}, {401, "UNAUTHORIZED"}, {403, "DENIED"},
	{404, "NOT_FOUND"},	  {405, "UNSUPPORTED"},	 {408, "TIMEOUT"},
	{409, "CONFLICT"},	  {413, "SIZE_INVALID"}, {422, "UNPROCESSABLE"},
	{429, "TOOMANYREQUESTS"}, {503, "UNAVAILABLE"},	 {STATUS_GONE, "CLIENT_GONE"},
};

/* Many handlers send these messages, and need not repeat their codes. */
static const char *const common[] = {
	"[not_found] Not Found",
	"[package_not_found] Package not found.",
	"[version_not_found] Package version not found.",
	"[tag_not_found] Tag not found.",
	"[authentication_required] Requires authentication",
	"[bad_credentials] Bad credentials",
	"[unavailable] the registry is temporarily unavailable; try again",
};

const char *reply_error_code(const struct request *rq)
{
	int status = rq->answer.none ? STATUS_GONE : rq->answer.status;

	if (rq->answer.code != NULL)
		return rq->answer.code;
	for (size_t i = 0; i < countof(usual); i++)
		if (usual[i].status == status)
			return usual[i].code;
	return "UNKNOWN";
}

/* The message for the status line: one line, cut at a character. */
static const char *line_of(struct arena *a, const char *text)
{
	char *out = arena_alloc(a, LINE_MAX_BYTES + 1);
	size_t used = 0, n;

	while (*text != '\0' && (n = utf8_length(text)) > 0 && used + n <= LINE_MAX_BYTES) {
		memcpy(out + used, text, n);
		if ((unsigned char)*text < 0x20 || *text == 0x7f)
			out[used] = ' ';
		used += n;
		text += n;
	}
	out[used] = '\0';
	return out;
}

const char *reply_json_string(struct arena *a, const char *text)
{
	static const char digits[] = "0123456789abcdef";
	const unsigned char *s = (const unsigned char *)text;
	char *out = arena_alloc(a, 6 * strlen(text) + 3);
	char *to = out;

	*to++ = '"';
	while (*s != '\0') {
		size_t len = utf8_length((const char *)s);

		if (len == 0) {
			to = stpcpy(to, "\\ufffd");
			s++;
		} else if (*s < 0x20) {
			to = stpcpy(to, "\\u00");
			*to++ = digits[*s >> 4];
			*to++ = digits[*s++ & 15];
		} else {
			if (*s == '"' || *s == '\\')
				*to++ = '\\';
			memcpy(to, s, len);
			to += len;
			s += len;
		}
	}
	*to++ = '"';
	*to = '\0';
	return out;
}

const char *reply_constant(struct request *rq, const char *text)
{
	const char *end = text != NULL && *text == '[' ? strstr(text, "] ") : NULL;

	if (end == NULL)
		return text;
	text = arena_printf(rq->arena, "%.*s", (int)strcspn(text + 1, " ]"), text + 1);
	rq->answer.message_code = reply_json_string(rq->arena, text);
	rq->answer.message_params = "";
	return rq->answer.message = end + 2;
}

/* Formats the part of `fmt` before `end`, without consuming the arguments. */
PRINTF_LIKE(2, 0)
static const char *format_until(struct arena *a, const char *fmt, const char *end, va_list args)
{
	va_list copy;

	va_copy(copy, args);
	fmt = arena_printf(a, "%.*s", (int)(end - fmt), fmt);
	fmt = arena_vprintf(a, fmt, copy);
	va_end(copy);
	return fmt;
}

/* A parameter's value is the text that its conversion adds to the message. */
const char *reply_vmessage(struct request *rq, const char *fmt, va_list args)
{
	struct arena *a = rq->arena;
	const char *name = fmt, *at, *end, *value, **params = &rq->answer.message_params;

	fmt = reply_constant(rq, fmt);
	for (end = fmt; name < fmt && (at = strchr(end, '%')) != NULL;) {
		end = at + 2 + strspn(at + 1, "0123456789.*-hlz");
		if (end[-1] == '%')
			continue;
		name += strcspn(name, " ") + 1;
		if (name >= fmt || *name == '_')
			continue;
		value = format_until(a, fmt, end, args) +
			strlen(format_until(a, fmt, at, args));
		*params = arena_printf(a, "%s%s\"%.*s\":%s", *params,
				       **params != '\0' ? "," : "", (int)strcspn(name, " ]"),
				       name, reply_json_string(a, value));
	}
	value = arena_vprintf(a, fmt, args);
	if (rq->answer.message == fmt)
		rq->answer.message = value;
	return value;
}

const char *reply_message_members(struct request *rq, const char *message)
{
	if (message == NULL || message != rq->answer.message)
		return "";
	return arena_printf(rq->arena, "\"message_code\":%s,\"message_params\":{%s}",
			    rq->answer.message_code, rq->answer.message_params);
}

/* Add Retry-After, unless the handler has set it. */
static void say_when(struct request *rq, int status)
{
	for (unsigned i = 0; i < rq->answer.count; i++)
		if (strcmp(rq->answer.fields[i].name, "Retry-After") == 0)
			return;
	if (status == 503)
		reply_header(rq, "Retry-After", RETRY_AFTER);
}

static int send_json(struct request *rq, int status, const char *json)
{
	say_when(rq, status);
	return reply_bytes(rq, status, "application/json", json, strlen(json));
}

static int api_error(struct request *rq, int status, const char *message,
		     const char *errors_json);

static int registry_error(struct request *rq, int status, enum error_code code,
			  const char *message, const char *detail_json)
{
	const char *text;

	if (message == NULL)
		message = error_codes[code].text;
	if (rq->scanner_id != 0) /* a REST client that pulls through a cache's handler */
		return api_error(rq, status, message, NULL);
	text = reply_json_string(rq->arena, message);
	rq->answer.code = error_codes[code].code;
	rq->answer.why = message;
	rq->answer.line = line_of(rq->arena, message);
	return send_json(rq, status,
			 arena_printf(rq->arena,
				      "{\"errors\":[{\"code\":\"%s\",\"message\":%s%s%s}]}\n",
				      error_codes[code].code, text,
				      detail_json != NULL ? ",\"detail\":" : "",
				      detail_json != NULL ? detail_json : ""));
}

/* Returns NULL if the remedy does not depend on the operation, so that Help explains it. */
static const char *manual_section(const struct request *rq, int status)
{
	const struct route *route = rq->match.route;

	if (status >= 500) /* Help needs the database. */
		return "troubleshooting.md";
	if (route == NULL || status < 400 || status == 401 || status == 429)
		return NULL;
	for (const struct manual_operation *op = manual_operations; op->method != NULL; op++)
		if (strcmp(op->pattern, route->pattern) == 0 &&
		    strcmp(op->method, request_is(rq, METHOD_HEAD)
					       ? "GET"
					       : method_name(rq->head->method)) == 0)
			return op->section;
	return NULL;
}

const char *reply_documentation(struct request *rq, int status)
{
	const char *base = rq->head->host.len > 0 ? request_base_url(rq) : "";
	const char *section = manual_section(rq, status);

	return section != NULL ? arena_printf(rq->arena, "%s/docs/%s", base, section)
			       : arena_printf(rq->arena, "%s/help#status-%d", base, status);
}

static int api_error(struct request *rq, int status, const char *message,
		     const char *errors_json)
{
	const char *code = "";

	for (size_t i = 0; i < countof(common); i++)
		if (strcmp(strchr(common[i], ' ') + 1, message) == 0)
			reply_constant(rq, common[i]);
	if (rq->answer.message != NULL)
		code = arena_printf(rq->arena, ",%s",
				    reply_message_members(rq, rq->answer.message));
	if (errors_json != NULL && *code != '\0')
		errors_json = arena_printf(rq->arena, "%.*s%s}]", (int)strlen(errors_json) - 2,
					   errors_json, code);
	rq->answer.why = message;
	return send_json(rq, status,
			 arena_printf(rq->arena,
				      "{\"message\":%s%s%s,\"documentation_url\":\"%s\","
				      "\"status\":\"%d\"%s}\n",
				      reply_json_string(rq->arena, message),
				      errors_json != NULL ? ",\"errors\":" : "",
				      errors_json != NULL ? errors_json : "",
				      reply_documentation(rq, status), status, code));
}

/* The text of a printf-like call's arguments, in the arena; NULL stays NULL. */
#define FORMAT(rq, fmt, text)                                                  \
	do {                                                                   \
		va_list args;                                                  \
		va_start(args, fmt);                                           \
		(text) = (fmt) != NULL ? reply_vmessage(rq, fmt, args) : NULL; \
		va_end(args);                                                  \
	} while (0)

const char *reply_message(struct request *rq, const char *fmt, ...)
{
	const char *text;

	FORMAT(rq, fmt, text);
	return text;
}

int reply_error(struct request *rq, enum error_code code, const char *fmt, ...)
{
	const char *text;

	FORMAT(rq, fmt, text);
	return registry_error(rq, error_codes[code].status, code, text, NULL);
}

int reply_error_with(struct request *rq, int status, enum error_code code,
		     const char *detail_json, const char *fmt, ...)
{
	const char *text;

	FORMAT(rq, fmt, text);
	return registry_error(rq, status, code, text, detail_json);
}

int reply_errors(struct request *rq, enum error_code code, const char *const *details_json,
		 unsigned count)
{
	const char *message = reply_json_string(rq->arena, error_codes[code].text);
	size_t each = strlen(message) + strlen(error_codes[code].code) + 64;
	size_t size = 32;
	char *json, *to;

	for (unsigned i = 0; i < count; i++)
		size += each + strlen(details_json[i]);
	to = json = arena_alloc(rq->arena, size);
	to = stpcpy(to, "{\"errors\":[");
	for (unsigned i = 0; i < count; i++)
		to += snprintf(to, size - (size_t)(to - json),
			       "%s{\"code\":\"%s\",\"message\":%s,\"detail\":%s}",
			       i > 0 ? "," : "", error_codes[code].code, message,
			       details_json[i]);
	stpcpy(to, "]}\n");
	rq->answer.code = error_codes[code].code;
	rq->answer.why = arena_printf(rq->arena, "%s: %s", error_codes[code].text,
				      count > 0 ? details_json[0] : "");
	return send_json(rq, error_codes[code].status, json);
}

int reply_too_large(struct request *rq, const char *fmt, ...)
{
	const char *text, *message;

	FORMAT(rq, fmt, text);
	message = reply_json_string(rq->arena, text);
	rq->answer.code = error_codes[SIZE_INVALID].code;
	rq->answer.why = text;
	rq->answer.line = line_of(rq->arena, text);
	return send_json(rq, error_codes[SIZE_INVALID].status,
			 arena_printf(rq->arena,
				      "{\"errors\":[{\"code\":\"%s\",\"message\":%s},"
				      "{\"code\":\"%s\",\"message\":%s}]}\n",
				      error_codes[DENIED].code, message,
				      error_codes[SIZE_INVALID].code, message));
}

int reply_api_error(struct request *rq, int status, const char *fmt, ...)
{
	const char *text;

	FORMAT(rq, fmt, text);
	return api_error(rq, status, text, NULL);
}

int reply_package_not_found(struct request *rq)
{
	if (!rq->match.name_joined)
		return reply_api_error(rq, 404, "Package not found.");
	/* A mistyped route below a package looks like a package name with slashes. */
	return reply_api_error(
		rq, 404,
		"Not Found: no route matches this path, and no package named %s was found",
		request_param(rq, "package_name"));
}

int reply_api_errors(struct request *rq, int status, const char *errors_json, const char *fmt,
		     ...)
{
	const char *text;

	FORMAT(rq, fmt, text);
	return api_error(rq, status, text, errors_json);
}

/*
 * Does a page ask? A browser may open its own password window only for an address that somebody
 * opens. Over plain http browsers send no Sec-Fetch-Mode, but Referer, as no program does by
 * itself.
 */
static bool asked_by_page(struct request *rq)
{
	const char *mode = request_header(rq, "Sec-Fetch-Mode");

	if (mode != NULL)
		return strcmp(mode, "navigate") != 0 ||
		       (rq->head->method & (METHOD_GET | METHOD_HEAD)) == 0;
	return request_header(rq, "Referer") != NULL || request_header(rq, "Origin") != NULL;
}

void reply_challenge_basic(struct request *rq)
{
	if (!asked_by_page(rq))
		reply_header(rq, "WWW-Authenticate", "Basic realm=\"packhouse\"");
}

static int error_by_kind(struct request *rq, int status, enum error_code code,
			 const char *message)
{
	const char *text = message != NULL ? message : error_codes[code].text;

	switch (rq->api_kind) {
	case API_REGISTRY:
		return registry_error(rq, status, code, text, NULL);
	case API_REST:
		return api_error(rq, status, text, NULL);
	case API_WEB:
		break;
	}
	if (message == NULL && code == UNAVAILABLE)
		reply_constant(rq, "[page_unavailable] ");
	rq->answer.code = error_codes[code].code;
	rq->answer.why = text;
	text = arena_printf(rq->arena, "%s\n", text);
	say_when(rq, status);
	return reply_bytes(rq, status, "text/plain; charset=utf-8", text, strlen(text));
}

int reply_error_by_kind(struct request *rq, enum error_code code, const char *fmt, ...)
{
	const char *text;

	FORMAT(rq, fmt, text);
	return error_by_kind(rq, error_codes[code].status, code, text);
}

/* The answer's status if the client caused the failure, otherwise −1. */
static int client_fault(struct request *rq, int rc)
{
	if (rc == -ECANCELED || (rc == rq->fault && rc == ERR_PEER_GONE)) {
		rq->answer.none = true;
		return STATUS_GONE;
	}
	if (rc != rq->fault)
		return -1;
	if (rc == -ETIMEDOUT)
		return error_by_kind(rq, 408, TIMEOUT, NULL);
	if (rc == ERR_LIMIT)
		return error_by_kind(rq, 413, SIZE_INVALID, "the request body is too large");
	return error_by_kind(rq, 400, REQUEST_INVALID,
			     "the request body has invalid HTTP framing");
}

/* Errors that do not go away by waiting: an operator must act. */
static bool alarming(int rc)
{
	return rc == ERR_CORRUPT || rc == ERR_PROTOCOL || rc == ERR_FULL || rc == ERR_POISONED;
}

static const char not_adopted[] =
	"[database_not_adopted] "
	"the registry's database was restored or replaced, or another registry has taken over "
	"its bucket: pulls still work, but uploads and deletions are disabled until an "
	"operator runs `packhouse-metadb adopt`";

/* "no space left on device": where docker reads that it does not try again. */
static const char no_room[] =
	"no space left on device: the registry's disks are full; pulls still work, but "
	"pushes fail until an operator adds capacity or data is deleted";

/* What to tell the user about a failure that lasts; NULL: the usual "try again". */
static const char *excuse(const struct request *rq, int rc)
{
	struct standby_state standby;

	metadb_standby(rq->worker->metadb, &standby);
	if (rc == ERR_UNAVAILABLE && standby.fallback && !task_caller()->may_use_standby)
		return "[primary_unreachable] "
		       "the registry's primary database is unreachable: existing tokens can "
		       "still pull, but you cannot sign in, create access tokens or make other "
		       "changes until it returns";
	if (rc == ERR_STALE_RIGHTS && task_caller()->guard != NULL)
		return "[change_interrupted] "
		       "the change was rolled back, because revocations or other changes of "
		       "access kept interrupting it; try again when they have finished";
	if (rc == ERR_NOT_ADOPTED)
		return not_adopted;
	if (rc == ERR_STANDBY_LAG)
		return "[standby_too_old] "
		       "only public packages can be pulled now, because the registry's copy of "
		       "its database is too old to check permissions "
		       "(database.standby_max_lag)";
	if (rc == -EALREADY)
		return "[quota_pending] "
		       "the quota cannot be checked until the keeper has counted the account's "
		       "last large restore or transfer; try again later";
	if (rc == -ENOKEY)
		return "[secrets_key_missing] "
		       "this gateway lacks the key that encrypts the registry's secrets; an "
		       "operator must restore cluster.secrets_key_file or, if the key is lost, "
		       "create a new key and enter the secret again";
	return rc == ERR_FULL && rq->api_kind == API_REGISTRY ? no_room : NULL;
}

int reply_failure(struct request *rq, int rc, const char *doing)
{
	const char *why = arena_printf(rq->arena, "%s: %s", doing, err_text(rc));
	int status;

	assert(rc < 0);
	if (rc == ERR_UPSTREAM)
		request_excuse(rq);
	if (rq->answer.head_sent) {
		if (rc != rq->fault && rc != -ECANCELED && rc != ERR_PEER_GONE) {
			log_warn("response aborted", "while=\"%s\" why=\"%s\"", doing,
				 err_text(rc));
			/* The exceptions: the client stopped reading, or a user deleted the
			 * blob. */
			rq->answer.aborted = rc != -ETIMEDOUT && rc != ERR_NOT_FOUND;
			rq->answer.why = why;
		}
		rq->stream->ops->cut(rq->stream);
		return rq->answer.status;
	}
	rq->answer.streamed = false;
	rq->answer.count = 0;
	rq->answer.message = NULL;
	status = client_fault(rq, rc);
	if (status >= 0)
		return status;
	if (rc != ERR_STALE_RIGHTS) /* the dispatcher starts such a request over */
		log_line(alarming(rc) ? LOG_ERROR : LOG_WARN, "request failed",
			 "while=\"%s\" why=\"%s\"", doing, err_text(rc));
	status = error_by_kind(rq, 503, UNAVAILABLE, reply_constant(rq, excuse(rq, rc)));
	rq->answer.why = why;
	return status;
}
