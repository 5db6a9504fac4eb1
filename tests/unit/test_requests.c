/*
 * Requests from head to answer over a scripted connection: routing, error bodies, bodies in
 * memory, streamed answers, giving up. The routes and the auth step are the test's own.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/auth_cached.h"
#include "gateway/auth/moved.h"
#include "gateway/dispatch/dispatch.h"
#include "gateway/dispatch/symptoms.h"
#include "gateway/probe/prober.h"
#include "gateway/probe/serve.h"
#include "gateway/registry/handlers.h"
#include "gateway/remote/cache/cache.h"
#include "gateway/remote/mirror.h"
#include "gateway/request/cors.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/web/message.h"
#include "metadb/core/standby.h"
#include "proto/base/cidr.h"
#include "tests/unit/http_fake.h"

static struct worker worker;
static struct settings set = {.gateway_public_url = "",
			      .gateway_proxy_headers = "",
			      .gateway_cors_origins = "",
			      .gateway_requests = 3};
static int handled;

void metadb_standby(const struct metadb *, struct standby_state *out)
{
	*out = (struct standby_state){.lag_ms = -1};
}

void symptoms_record(struct request *)
{
}

bool await_metadb_primary(struct metadb *)
{
	return false;
}

int await_mirror_resolve(struct request *)
{
	return 0;
}

void web_translate_message(struct request *)
{
}

void await_auth_guard_confirm(struct request *)
{
}

void auth_set_share(const struct request *)
{
}

void auth_guard_changes(struct request *)
{
}

int await_cache_serve(struct request *rq)
{
	return rq->match.route->handler(rq);
}

/* As a registry in maintenance, or a read-only one. */
static bool down, read_only;

int await_request_admit(struct request *rq)
{
	const struct route *r = rq->match.route;

	if (!down && !(read_only && r != NULL && route_changes(r, rq->head->method)))
		return 0;
	reply_header(rq, "Retry-After", "60");
	return reply_error_by_kind(rq, UNAVAILABLE, "not now");
}

int await_request_authorize(struct request *rq, const struct route_access *access)
{
	if (access->need == NEED_NOTHING)
		return 0;
	reply_header(rq, "WWW-Authenticate", "Bearer realm=\"%s/token\"", request_base_url(rq));
	return reply_error(rq, UNAUTHORIZED, NULL);
}

void prober_note_request(struct request *)
{
}

int await_dispatch_effect(struct request *)
{
	abort();
}

int await_probe_recognize(struct request *)
{
	return 0;
}

struct content_lookup *v2_content_lookup(struct request *)
{
	return NULL;
}

int await_auth_refresh(struct request *)
{
	return 0;
}

void await_auth_cached_recheck(struct request *)
{
	fail_msg("no route here allows cached rights");
}

int await_request_params(struct request *rq)
{
	return request_query(rq, "unknown") != NULL ? reply_error(rq, REQUEST_INVALID, NULL)
						    : 0;
}

void await_moved_reply(struct request *)
{
}

int await_request_refuse_name(struct request *rq, const char *)
{
	return reply_error(rq, NAME_INVALID, NULL);
}

static int get_thing(struct request *rq)
{
	handled++;
	reply_header(rq, "X-Name", "%s", rq->repo.full);
	return reply_bytes(rq, 200, "text/plain", "thing", 5);
}

static int put_echo(struct request *rq)
{
	struct slice body;
	int rc = await_body_all(rq, 10, &body);

	if (rc < 0)
		return reply_failure(rq, rc, "reading the body");
	return reply_bytes(rq, 200, "text/plain", body.data, body.len);
}

static int get_stream(struct request *rq)
{
	char rest[] = "defghi";
	struct iovec parts[] = {{rest, 2}, {rest + 2, 4}};
	const char *stop = request_query(rq, "stop");
	int rc = 0;

	reply_start(rq, 206, "a/b", 9);
	if (stop == NULL || strcmp(stop, "0") != 0)
		rc = await_send(rq, "abc", 3);
	if (rc == 0 && stop == NULL)
		rc = await_send_parts(rq, parts, 2);
	if (rc == 0 && stop != NULL)
		rc = ERR_UNAVAILABLE;
	return rc < 0 ? reply_failure(rq, rc, "sending") : 206;
}

static int get_lines(struct request *rq)
{
	char rest[] = "defghi";
	struct iovec parts[] = {{rest, 2}, {rest + 2, 4}};
	int rc = 0;

	reply_start(rq, 200, "a/b", REPLY_UNTIL_END);
	if (request_query(rq, "empty") != NULL)
		return await_send_end(rq) < 0 ? -1 : 200;
	rc = await_send(rq, "abc", 3);
	if (rc == 0)
		rc = await_send(rq, "", 0); /* is no end */
	if (rc == 0)
		rc = await_send_parts(rq, parts, 2);
	if (rc == 0 && request_query(rq, "stop") != NULL)
		rc = ERR_UNAVAILABLE;
	if (rc == 0)
		rc = await_send_end(rq);
	return rc < 0 ? reply_failure(rq, rc, "sending") : 200;
}

static int get_trouble(struct request *rq)
{
	reply_header(rq, "X-Half", "made");
	return reply_failure(rq, ERR_UNAVAILABLE, "asking the database");
}

static int get_wrong(struct request *rq)
{
	const char *what = request_query(rq, "what");

	if (what == NULL)
		return 200; /* and no answer */
	reply_header(rq, "X-Evil", "%s", what);
	return reply_error_with(rq, 400, MANIFEST_INVALID, "{\"a\":1}", "bad %s", what);
}

static int get_api_error(struct request *rq)
{
	return reply_api_errors(rq, 422, "[{\"code\":\"x\"}]",
				"[not_so _ word count] %s \"%.*s\" 5%% %zu%s", "not", 2, "sofa",
				(size_t)7, ".");
}

static int delete_it(struct request *rq)
{
	return reply(rq, 204);
}

static int get_origin(struct request *rq)
{
	reply_header(rq, "X-Origin", "[%s]", request_origin(rq));
	reply_header(rq, "X-Base", "[%s]", request_base_url(rq));
	return reply(rq, 200);
}

static int get_each(struct request *rq)
{
	static const char *const details[] = {"1", "{\"b\":2}"};

	return reply_errors(rq, BLOB_UNKNOWN, details, 2);
}

#define FREE .access = {.need = NEED_NOTHING}
const struct route route_fallback[] = {{}};
const struct route route_table[] = {
	{METHOD_GET | METHOD_HEAD, "/v2/{name}/thing", FREE, get_thing, 0},
	{METHOD_DELETE, "/v2/{name}/thing", FREE, delete_it, 0},
	{METHOD_POST, "/v2/harmless", {.changes_nothing = true}, delete_it, 0},
	{METHOD_GET, "/v2/", {.need = NEED_CALLER}, get_thing, 0},
	{METHOD_PUT, "/v2/echo", FREE, put_echo, 0},
	{METHOD_GET | METHOD_HEAD, "/v2/stream", FREE, get_stream, 0},
	{METHOD_GET, "/v2/lines", FREE, get_lines, 0},
	{METHOD_GET, "/v2/trouble", FREE, get_trouble, 0},
	{METHOD_GET, "/v2/wrong", FREE, get_wrong, 0},
	{METHOD_GET, "/v2/each", FREE, get_each, 0},
	{METHOD_GET, "/v2/origin", FREE, get_origin, 0},
	{METHOD_GET, "/api/v3/error", FREE, get_api_error, 0},
	{METHOD_GET, "/api/v3/trouble", FREE, get_trouble, 0},
	{},
};

static int set_up(void **state)
{
	handled = 0;
	down = read_only = false;
	fake_set_up(state);
	worker = (struct worker){.loop = loop, .set = &set, .index = 1, .id_next = 1};
	worker.bufs = buf_pool_new(loop, 1024 * 1024);
	fake_use_service(&(struct http_service){dispatch_request, &worker});
	return 0;
}

static int tear_down(void **state)
{
	http_server_abort(server);
	fake_pump();
	assert_int_equal(buf_used(worker.bufs), 0);
	buf_pool_free(worker.bufs);
	return fake_tear_down(state);
}

static void client_asks(const char *method, const char *target)
{
	char text[1024];

	snprintf(text, sizeof(text), "%s %s HTTP/1.1\r\nHost: h:1\r\n\r\n", method, target);
	fake.got_len = 0;
	fake_sends(text);
}

static void assert_got(const char *text)
{
	if (strstr(fake.got, text) == NULL)
		fail_msg("not in the answer: %s\n%s", text, fake.got);
}

static void an_answer(void **)
{
	client_asks("GET", "/v2/a/b%2Fc/thing");
	assert_got("HTTP/1.1 200 OK\r\n");
	assert_got("\r\nX-Name: a/b/c\r\n");
	assert_got("\r\nContent-Type: text/plain\r\n");
	assert_got("\r\nDocker-Distribution-Api-Version: registry/2.0\r\n");
	assert_got("\r\nX-Content-Type-Options: nosniff\r\n");
	assert_got("\r\nX-Request-Id: 00000000000000000000000000000001\r\n\r\nthing");
	assert_int_equal(fake.writes, 1);
}

static void head_has_the_length_only(void **)
{
	client_asks("HEAD", "/v2/a/b/thing");
	assert_got("\r\nContent-Length: 5\r\n");
	assert_memory_equal(fake.got + fake.got_len - 4, "\r\n\r\n", 4);
	client_asks("HEAD", "/v2/stream");
	assert_got("\r\nContent-Length: 9\r\n");
	assert_memory_equal(fake.got + fake.got_len - 4, "\r\n\r\n", 4);
	client_asks("HEAD", "/v2/lines"); /* nobody knows how long it would be */
	assert_got(" 200 OK\r\n");
	assert_null(strstr(fake.got, "Content-Length"));
	assert_memory_equal(fake.got + fake.got_len - 4, "\r\n\r\n", 4);
	client_asks("DELETE", "/v2/a/b/thing");
	assert_got(" 204 No Content\r\n");
	assert_null(strstr(fake.got, "Content-Length"));
	assert_false(fake.closed);
}

static void what_is_no_route(void **)
{
	client_asks("GET", "/v2/a/nothing");
	assert_got(" 404 Not Found: no such path\r\n");
	assert_got("{\"errors\":[{\"code\":\"NOT_FOUND\",\"message\":\"no such path\"}]}");
	client_asks("GET", "/api/v3/nothing");
	assert_got("{\"message\":\"no such path\",\"documentation_url\":");
	assert_got("\"status\":\"404\"}");
	client_asks("GET", "/v2x");
	assert_got("text/plain");
	client_asks("POST", "/v2/a/b/thing");
	assert_got(" 405 Method Not Allowed");
	assert_got("\r\nAllow: GET, HEAD, DELETE\r\n");
	assert_got("\"code\":\"UNSUPPORTED\"");
	assert_got(",\"detail\":{\"allow\":\"GET, HEAD, DELETE\"}}]}");
	client_asks("GET", "/v2/a/b/thing%");
	assert_got(" 400 Bad Request");
	client_asks("GET", "/v2/A/b/thing");
	assert_got("\"code\":\"NAME_INVALID\"");
	assert_int_equal(handled, 0);
}

static void asks_from(const char *origin, const char *method, const char *target)
{
	char text[512];

	snprintf(text, sizeof(text), "%s %s HTTP/1.1\r\nHost: h:1\r\nOrigin: %s\r\n\r\n",
		 method, target, origin);
	fake.got_len = 0;
	fake_sends(text);
}

static void pages_of_other_sites(void **)
{
	asks_from("https://a.example", "OPTIONS", "/api/v3/error");
	assert_got(" 204 No Content\r\n");
	assert_got("\r\nAllow: GET, HEAD\r\n");
	assert_got("\r\nAccess-Control-Allow-Methods: GET, POST, PATCH, PUT, DELETE\r\n");
	assert_got("\r\nAccess-Control-Allow-Origin: *\r\n");
	asks_from("https://a.example", "GET", "/api/v3/trouble");
	assert_got(" 503 ");
	assert_got("\r\nAccess-Control-Allow-Origin: *\r\n");
	asks_from("https://a.example", "OPTIONS", "/v2/lines");
	assert_got(" 405 ");
	asks_from("https://a.example", "GET", "/v2/lines");
	assert_null(strstr(fake.got, "Access-Control-"));
	assert_null(strstr(fake.got, "Vary"));
}

static void sites_that_may_use_the_registry(void **)
{
	set.gateway_cors_origins = "https://a.example, http://b.example:81";
	asks_from("http://b.example:81", "OPTIONS", "/v2/");
	assert_got(" 204 No Content\r\n");
	assert_got("\r\nAccess-Control-Allow-Origin: http://b.example:81\r\n");
	assert_got("\r\nVary: Origin\r\n");
	asks_from("https://a.example", "GET", "/v2/lines");
	assert_got("\r\nAccess-Control-Allow-Origin: https://a.example\r\n");
	assert_null(strstr(fake.got, "Allow-Credentials"));
	asks_from("https://a.example.evil", "GET", "/v2/lines");
	assert_null(strstr(fake.got, "Access-Control-"));
	assert_got("\r\nVary: Origin\r\n");
	client_asks("OPTIONS", "/v2/");
	assert_got(" 405 ");
	asks_from("https://a.example", "GET", "/page");
	assert_null(strstr(fake.got, "Access-Control-"));
	set.gateway_cors_origins = "*";
	asks_from("https://c.example", "GET", "/v2/lines");
	assert_got("\r\nAccess-Control-Allow-Origin: *\r\n");
	assert_null(strstr(fake.got, "Vary"));
	set.gateway_cors_origins = "";
}

static void lists_of_sites(void **)
{
	static const char *const fine[] = {"", "*", "https://a.example",
					   "http://localhost:80,https://b"};
	static const char *const wrong[] = {"a.example",	  "https://",
					    "https://a.example/", "null",
					    "https://*.example",  "https://a.example, *"};

	for (size_t i = 0; i < countof(fine); i++)
		assert_true(cors_origins_fine(fine[i]));
	for (size_t i = 0; i < countof(wrong); i++)
		assert_false(cors_origins_fine(wrong[i]));
}

static void rights_come_before_handlers(void **)
{
	client_asks("GET", "/v2/");
	assert_got(" 401 Unauthorized");
	assert_got("\r\nWWW-Authenticate: Bearer realm=\"http://h:1/token\"\r\n");
	assert_int_equal(handled, 0);
}

static void bodies_in_memory(void **)
{
	fake_sends("PUT /v2/echo HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n0123456789");
	assert_got("\r\n\r\n0123456789");
	fake_sends("PUT /v2/echo HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
		   "4\r\nabcd\r\n6\r\nefghij\r\n0\r\n\r\n");
	assert_got("\r\n\r\nabcdefghij");
	fake_sends("PUT /v2/echo HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n");
	assert_int_equal(fake_count("200 OK"), 3);
	fake_sends("PUT /v2/echo HTTP/1.1\r\nHost: a\r\nContent-Length: 11\r\n\r\n01234567890");
	assert_int_equal(fake_count("413 Content Too Large"), 1);
	assert_got("\"code\":\"SIZE_INVALID\"");
	fake_sends("PUT /v2/echo HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
		   "b\r\n01234567890\r\n0\r\n\r\n");
	assert_int_equal(fake_count("413 Content Too Large"), 2);
	assert_true(fake.fin);
}

static void broken_bodies(void **)
{
	fake_sends("PUT /v2/echo HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nx");
	assert_got(" 400 Bad Request");
	assert_got("\r\nConnection: close\r\n");
	assert_true(fake.fin);
}

static void leaving_within_a_body(void **)
{
	fake_sends("PUT /v2/echo HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n012");
	fake.end = true;
	fake_pump();
	assert_int_equal(fake.got_len, 0);
	assert_true(fake.closed);
}

static void streamed_answers(void **)
{
	client_asks("GET", "/v2/stream");
	assert_got(" 206 Partial Content\r\n");
	assert_got("\r\nContent-Length: 9\r\n");
	assert_got("\r\n\r\nabcdefghi");
	assert_false(fake.closed);
	client_asks("GET", "/v2/stream?stop=3");
	assert_memory_equal(fake.got + fake.got_len - 7, "\r\n\r\nabc", 7);
	assert_true(fake.closed);
}

static void streams_of_unknown_length(void **)
{
	client_asks("GET", "/v2/lines");
	assert_got("\r\nTransfer-Encoding: chunked\r\n");
	assert_got("\r\n\r\n3\r\nabc\r\n6\r\ndefghi\r\n0\r\n\r\n");
	assert_null(strstr(fake.got, "Content-Length"));
	assert_false(fake.closed);
	client_asks("GET", "/v2/lines?empty");
	assert_memory_equal(fake.got + fake.got_len - 9, "\r\n\r\n0\r\n\r\n", 9);
	assert_false(fake.closed);
	client_asks("GET", "/v2/lines?stop");
	assert_memory_equal(fake.got + fake.got_len - 10, "\r\ndefghi\r\n", 10);
	assert_true(fake.closed);
}

/* To whom chunks mean nothing the end of the connection is that of the body. */
static void streams_before_chunks(void **)
{
	fake_sends("GET /v2/lines HTTP/1.0\r\nHost: h:1\r\nConnection: keep-alive\r\n\r\n");
	assert_got("\r\nConnection: close\r\n");
	assert_memory_equal(fake.got + fake.got_len - 13, "\r\n\r\nabcdefghi", 13);
	assert_null(strstr(fake.got, "Transfer-Encoding"));
	assert_true(fake.fin || fake.closed);
}

static void stream_that_fails_before_its_first_byte(void **)
{
	client_asks("GET", "/v2/stream?stop=0");
	assert_got(" 503 Service Unavailable");
	assert_got("\r\nRetry-After: 5\r\n");
	assert_null(strstr(fake.got, "a/b"));
	assert_false(fake.closed);
}

/* A request that changes something gets 503 in the format of its API, with Retry-After. */
static void read_only_registry(void **)
{
	read_only = true;
	client_asks("DELETE", "/v2/a/b/thing");
	assert_got(" 503 Service Unavailable");
	assert_got("\r\nRetry-After: 60\r\n");
	assert_null(strstr(fake.got, "Retry-After: 5\r\n"));
	assert_got("{\"errors\":[{\"code\":\"UNAVAILABLE\",\"message\":\"not now\"}]}");
	client_asks("GET", "/v2/a/b/thing");
	assert_got(" 200 OK\r\n");
	client_asks("HEAD", "/v2/a/b/thing");
	assert_got(" 200 OK\r\n");
	client_asks("POST", "/v2/harmless");
	assert_got(" 204 No Content\r\n");
	client_asks("PATCH", "/v2/a/b/thing");
	assert_got(" 405 Method Not Allowed");
	assert_int_equal(handled, 2);
}

/* Also for paths that are no route, and before anybody is asked who he is. */
static void registry_that_is_down(void **)
{
	static const char *const paths[] = {"/v2/a/thing", "/v2/", "/v2/no/such", "/v2/%zz",
					    "/v2/A/thing"};

	down = true;
	for (unsigned i = 0; i < countof(paths); i++) {
		client_asks("GET", paths[i]);
		assert_got(" 503 Service Unavailable");
		assert_null(strstr(fake.got, "WWW-Authenticate"));
	}
	client_asks("GET", "/api/v3/x");
	assert_got("{\"message\":\"not now\",");
	client_asks("GET", "/");
	assert_got("\r\nRetry-After: 60\r\n");
	assert_got("\r\n\r\nnot now\n");
	assert_int_equal(handled, 0);
}

/* The one too many is told at once, unread, and its connection ends. */
static void too_many_requests(void **)
{
	worker.requests = 2;
	client_asks("GET", "/v2/a/b/thing");
	assert_got(" 200 OK\r\n");
	assert_int_equal(worker.requests, 2);
	worker.requests = 3;
	client_asks("GET", "/v2/a/b/thing");
	assert_got(" 503 Service Unavailable");
	assert_got("\r\nRetry-After: 5\r\n");
	assert_got("too many concurrent requests");
	assert_got("\r\nConnection: close\r\n");
	assert_true(fake.fin);
	assert_int_equal(handled, 1);
	assert_int_equal(worker.requests, 3);
}

static void giving_up(void **)
{
	client_asks("GET", "/v2/trouble");
	assert_got(" 503 Service Unavailable");
	assert_got("\r\nRetry-After: 5\r\n");
	assert_got("\"code\":\"UNAVAILABLE\"");
	assert_null(strstr(fake.got, "X-Half"));
	client_asks("GET", "/api/v3/trouble");
	assert_got("\"status\":\"503\"");
	assert_false(fake.closed);
}

#define NOT_SO \
	"\"message_code\":\"not_so\",\"message_params\":{\"word\":\"so\",\"count\":\"7\"}"

static void error_bodies(void **)
{
	client_asks("GET", "/v2/wrong?what=%22x%0d%0aY:1%ff%c3%a4");
	assert_got("{\"errors\":[{\"code\":\"MANIFEST_INVALID\","
		   "\"message\":\"bad \\\"x\\u000d\\u000aY:1\\ufffd\xc3\xa4\","
		   "\"detail\":{\"a\":1}}]}");
	assert_null(strstr(fake.got, "X-Evil"));
	client_asks("GET", "/v2/each");
	assert_got("{\"errors\":[{\"code\":\"BLOB_UNKNOWN\",\"message\":\"blob unknown to "
		   "registry\",\"detail\":1},{\"code\":\"BLOB_UNKNOWN\"");
	assert_got("\"detail\":{\"b\":2}}]}");
	client_asks("GET", "/api/v3/error");
	assert_got("{\"message\":\"not \\\"so\\\" 5% 7.\",\"errors\":[{\"code\":\"x\"," NOT_SO
		   "}],"
		   "\"documentation_url\":\"http://h:1/help#status-422\","
		   "\"status\":\"422\"," NOT_SO "}");
	client_asks("GET", "/v2/wrong");
	assert_got(" 500 Internal Server Error");
}

static void origin_is(const char *headers, const char *origin, const char *base)
{
	char text[1024];

	snprintf(text, sizeof(text), "GET /v2/origin HTTP/1.1\r\nHost: h:1\r\n%s\r\n", headers);
	fake.got_len = 0;
	fake_sends(text);
	snprintf(text, sizeof(text), "\r\nX-Origin: [%s]\r\nX-Base: [%s]\r\n", origin, base);
	assert_got(text);
}

#define X_HTTPS "X-Forwarded-Proto: https\r\nX-Forwarded-Host: r.example\r\n"

static void urls_behind_a_proxy(void **)
{
	struct cidr_list proxies;

	origin_is(X_HTTPS, "", "http://h:1"); /* nobody is trusted */
	assert_int_equal(cidr_list_parse("198.51.100.0/24", &proxies), 0);
	worker.proxies = &proxies;
	origin_is(X_HTTPS, "", "http://h:1");
	assert_int_equal(cidr_list_parse("192.0.2.0/24", &proxies), 0);
	origin_is("", "", "http://h:1");
	origin_is(X_HTTPS, "https://r.example", "https://r.example");
	origin_is("X-Forwarded-Proto: https\r\n", "https://h:1", "https://h:1");
	origin_is("Forwarded: for=1.2.3.4;host=r:2;proto=https\r\n", "https://r:2",
		  "https://r:2");
	/* A proxy may add a line of its own behind the client's. */
	origin_is("X-Forwarded-Host: evil\r\nX-Forwarded-Proto: https\r\n"
		  "X-Forwarded-Host: r.example\r\n",
		  "https://r.example", "https://r.example");
	set.gateway_public_url = "https://pub.example/";
	origin_is(X_HTTPS, "https://pub.example", "https://pub.example");
	set.gateway_public_url = "";
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		CASE(an_answer),
		CASE(head_has_the_length_only),
		CASE(what_is_no_route),
		CASE(pages_of_other_sites),
		CASE(sites_that_may_use_the_registry),
		CASE(lists_of_sites),
		CASE(rights_come_before_handlers),
		CASE(bodies_in_memory),
		CASE(broken_bodies),
		CASE(leaving_within_a_body),
		CASE(streamed_answers),
		CASE(streams_of_unknown_length),
		CASE(streams_before_chunks),
		CASE(stream_that_fails_before_its_first_byte),
		CASE(giving_up),
		CASE(too_many_requests),
		CASE(read_only_registry),
		CASE(registry_that_is_down),
		CASE(error_bodies),
		CASE(urls_behind_a_proxy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
