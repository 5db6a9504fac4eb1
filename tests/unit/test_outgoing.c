/* The outgoing HTTP client, against a server on loopback that runs on threads of this process.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "proto/outgoing/outgoing_private.h"
#include "proto/settings/settings.h"

#define LARGE	 ((size_t)24 * 1024 * 1024) /* more than the socket buffers hold */
#define PIECE	 ((size_t)100000)
#define OK	 "HTTP/1.1 200 OK\r\n"
#define LOOPBACK "127.0.0.1"

static struct loop *loop;
static struct outgoing *client;
static struct arena *arena;
static struct outgoing_response *r;
static char url[64], *pattern;

/* The server sends `reply` after each request, or before its body if `early` is set. */
static _Atomic(const struct slice *) reply;
static atomic_bool early, hang_up;
static atomic_int connections;
static atomic_size_t uploaded; /* bytes of the last request body that match `pattern` */

static bool serve_request(FILE *in)
{
	const struct slice *text;
	size_t length = 0, count = 0;
	char line[1024];

	do {
		if (fgets(line, sizeof(line), in) == NULL)
			return false;
		if (strncmp(line, "Content-Length:", 15) == 0)
			length = strtoul(line + 15, NULL, 10);
	} while (line[0] != '\r');
	while (!early && count < length && getc_unlocked(in) == (unsigned char)pattern[count])
		count++;
	uploaded = count;
	text = reply;
	if (send(fileno(in), text->data, text->len, MSG_NOSIGNAL) < 0)
		return false;
	while (early && getc_unlocked(in) != EOF)
		continue;
	return !hang_up;
}

static void *serve_connection(void *in)
{
	while (serve_request(in))
		continue;
	fclose(in);
	return NULL;
}

static void *serve(void *listener)
{
	for (int fd; (fd = accept(*(int *)listener, NULL, NULL)) >= 0;) {
		pthread_t thread;

		connections++;
		pthread_create(&thread, NULL, serve_connection, fdopen(fd, "r"));
		pthread_detach(thread);
	}
	return NULL;
}

/* Replies are never freed, because a server thread may still be sending one. */
static void set_reply(const char *head, const void *body, size_t len)
{
	static struct slice replies[32];
	static size_t count;
	char *data = xmalloc(strlen(head) + len + 1);

	assert_true(count < 32);
	memcpy(stpcpy(data, head), body, len);
	replies[count] = (struct slice){data, strlen(head) + len};
	reply = &replies[count++];
}

static int await_send(struct outgoing_request request)
{
	request.url = request.url != NULL ? request.url : url;
	request.networks = request.networks != NULL ? request.networks : LOOPBACK;
	request.proxy = OUTGOING_PROXY_NONE;
	return await_outgoing(client, arena, &request, &r);
}

#define SEND(...) await_send((struct outgoing_request){.method = NULL, __VA_ARGS__})
#define GET()	  await_send((struct outgoing_request){})

static void await_expect_body(const char *expected)
{
	struct slice body;

	assert_int_equal(await_outgoing_body(r, 100, &body), 0);
	assert_string_equal(body.data, expected);
}

static void await_expect_pattern(void)
{
	static char buffer[PIECE];
	size_t offset = 0;
	int64_t count;

	while ((count = await_outgoing_read(r, buffer, sizeof(buffer))) > 0) {
		assert_true(offset + (size_t)count <= LARGE);
		assert_int_equal(memcmp(buffer, pattern + offset, (size_t)count), 0);
		offset += (size_t)count;
		assert_true(((struct transfer *)r)->overflow_size <= 256 * 1024);
	}
	assert_int_equal(count, 0);
	assert_int_equal(offset, LARGE);
}

static void headers_of_the_final_response(void)
{
	set_reply("HTTP/1.1 103 Early Hints\r\nLink: early\r\n\r\nHTTP/1.1 302 Found\r\n"
		  "Location:  /next \r\nX-Folded: a\r\n\tb\r\nX-Escape: a\033b\r\n"
		  "Retry-After: 7\r\nTransfer-Encoding: chunked\r\n\r\n"
		  "2\r\nhi\r\n0\r\nTrailer: x\r\n\r\n",
		  "", 0);
	assert_int_equal(GET(), 0);
	await_expect_body("hi");
	assert_int_equal(r->status, 302);
	assert_int_equal(r->length, -1);
	assert_string_equal(outgoing_header(r, "location"), "/next");
	assert_string_equal(outgoing_header(r, "X-Folded"), "a b");
	assert_string_equal(outgoing_header(r, "X-Escape"), "a b");
	assert_int_equal(outgoing_retry_after(r), 7);
	assert_null(outgoing_header(r, "Link"));
	assert_null(outgoing_header(r, "Trailer"));
}

static void unread_body_stays_in_the_kernel(void)
{
	uint64_t remaining = 0;

	set_reply(arena_printf(arena, OK "Content-Length: %zu\r\n\r\n", LARGE), pattern, LARGE);
	assert_int_equal(GET(), 0);
	assert_int_equal(await_outgoing_ready(r, &remaining), 1);
	assert_int_equal(remaining, LARGE);
	assert_int_equal(await_sleep(100), 0);
	assert_true(((struct transfer *)r)->received <= 256 * 1024);
	await_expect_pattern();
	assert_int_equal(await_outgoing_ready(r, &remaining), 0);
}

static void decompression_pauses_and_resumes(void)
{
	static const char last_chunk[] = "\r\n0\r\n\r\n";
	uLongf len = compressBound(LARGE);
	Bytef *packed = arena_alloc(arena, len);

	assert_int_equal(compress2(packed, &len, (Bytef *)pattern, LARGE, 1), Z_OK);
	set_reply(arena_printf(arena,
			       OK "Content-Encoding: deflate\r\nContent-Length: %lu\r\n\r\n",
			       len),
		  packed, len);
	assert_int_equal(SEND(.decompress = true), 0);
	assert_int_equal(r->length, -1);
	await_expect_pattern();

	/* As GitHub sends it. The last chunk arrives while the transfer is paused. */
	memcpy(packed + len, last_chunk, strlen(last_chunk));
	set_reply(arena_printf(arena,
			       OK "Content-Encoding: deflate\r\n"
				  "Transfer-Encoding: chunked\r\n\r\n%lx\r\n",
			       len),
		  packed, len + strlen(last_chunk));
	assert_int_equal(SEND(.decompress = true), 0);
	await_expect_pattern();
}

static void size_limits(void)
{
	const char *head = OK;
	struct slice body;

	set_reply(OK "Content-Length: 5\r\n\r\n", "hello", 5);
	assert_int_equal(GET(), 0);
	assert_int_equal(await_outgoing_body(r, 5, &body), 0);
	assert_int_equal(GET(), 0);
	assert_int_equal(await_outgoing_body(r, 4, &body), ERR_LIMIT);
	assert_string_equal(body.data, "hell");
	for (int i = 0; i < 70; i++)
		head = arena_printf(arena, "%sX-%d: %01000d\r\n", head, i, 0);
	set_reply(head, "\r\n", 2);
	assert_int_equal(GET(), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_TOO_LARGE);
}

static void truncated_response_is_an_error(void)
{
	struct slice body;

	hang_up = true;
	set_reply(OK "Content-Length: 9\r\n\r\n", "hello", 5);
	assert_int_equal(GET(), 0);
	assert_int_equal(await_outgoing_body(r, 100, &body), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_BROKEN);
	assert_string_equal(body.data, "hello");
	set_reply(OK "X-Cut: here\r\n", "", 0);
	assert_int_equal(GET(), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_BROKEN);
}

static void timeouts_and_cancellation(void)
{
	char byte;

	set_reply("", "", 0);
	assert_int_equal(SEND(.idle_ms = 50), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_TIMEOUT);
	assert_int_equal(SEND(.total_ms = 50), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_TIMEOUT);
	set_reply(OK "Content-Length: 9\r\n\r\n", "", 0);
	assert_int_equal(GET(), 0);
	task_cancel(task_self());
	assert_int_equal(await_outgoing_read(r, &byte, 1), -ECANCELED);
	set_reply(OK "Content-Length: 2\r\n\r\n", "hi", 2);
	assert_int_equal(SEND(.uninterruptible = true, .total_ms = 60000), 0);
	await_expect_body("hi");
}

static void connections_are_shared_only_under_the_same_guard(void)
{
	int before = connections;

	set_reply(OK "Content-Length: 2\r\n\r\n", "hi", 2);
	for (int i = 0; i < 3; i++) {
		assert_int_equal(GET(), 0);
		await_expect_body("hi");
	}
	assert_int_equal(SEND(.networks = "", .networks_setting = "a.setting"),
			 ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_REFUSED);
	assert_string_equal(r->refused, LOOPBACK);
	assert_non_null(strstr(r->reason, "a.setting"));
	assert_int_equal(connections, before + 1);
}

/* libcurl resolves localhost to 127.0.0.1, which is allowed, and to ::1, which is not. */
static void outage_is_not_reported_as_a_refusal(void)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof(address);
	int fd = socket(AF_INET, SOCK_STREAM, 0); /* reserves a port without listening */
	const char *stopped;

	assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
	stopped = arena_printf(arena, "http://localhost:%d/", ntohs(address.sin_port));
	assert_int_equal(SEND(.url = stopped), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_UNREACHABLE);
	assert_int_equal(SEND(.url = stopped, .networks = ""), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_REFUSED);
	close(fd);
}

static void invalid_requests_are_not_sent(void)
{
	static const char *const headers[] = {"X-A: b\r\nX-C: d", NULL};
	int before = connections;

	assert_int_equal(SEND(.headers = headers), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_INVALID);
	assert_int_equal(SEND(.url = arena_printf(arena, "ftp%s", url + 4)), ERR_UNAVAILABLE);
	assert_int_equal(r->failure, OUTGOING_INVALID);
	assert_int_equal(connections, before);
}

static int await_piece(void *arg, struct slice *piece)
{
	size_t *offset = arg, left = LARGE - *offset;

	if (left == 0)
		return ERR_CORRUPT;
	*piece = (struct slice){pattern + *offset, left < PIECE ? left : PIECE};
	*offset += piece->len;
	return early ? await_sleep(20) : await_turn();
}

static void streamed_request_body(void)
{
	size_t offset = 0;
	struct outgoing_request put = {.method = "PUT",
				       .source = {await_piece, &offset, LARGE}};

	set_reply("HTTP/1.1 201 Created\r\nContent-Length: 0\r\n\r\n", "", 0);
	assert_int_equal(await_send(put), 0);
	assert_int_equal(r->status, 201);
	assert_int_equal(uploaded, LARGE);
	assert_int_equal(await_send(put), ERR_CORRUPT);
	assert_int_equal(r->failure, OUTGOING_ABORTED);

	offset = 0;
	early = true;
	set_reply("HTTP/1.1 401 Unauthorized\r\nContent-Length: 2\r\n\r\n", "no", 2);
	assert_int_equal(await_send(put), 0);
	assert_int_equal(r->status, 401);
	await_expect_body("no");
	assert_true(offset < LARGE);
}

static void locations_and_origins(void)
{
	static const char *const rows[][2] = {{"/b?c=%2F", "https://a.example/b?c=%2F"},
					      {"../c", "https://a.example/c"},
					      {"//b.example:444/", "https://b.example:444/"},
					      {"http://a.example/", NULL},
					      {"https://user:secret@b.example/", NULL},
					      {"file:///b", NULL},
					      {"//b\303\274.example/", NULL},
					      {"https://b.example/a b", NULL},
					      {NULL, NULL}};

	for (size_t i = 0; i < countof(rows); i++) {
		const char *why = NULL;
		const char *to =
			outgoing_url_resolve(arena, "https://a.example/v2/x", rows[i][0], &why);

		if (rows[i][1] != NULL)
			assert_string_equal(to, rows[i][1]);
		else
			assert_true(to == NULL && why != NULL);
	}
	assert_true(outgoing_same_origin("https://A.example/x", "HTTPS://a.example:443"));
	assert_false(outgoing_same_origin("https://a.example", "http://a.example:443"));
	assert_false(outgoing_same_origin("https://a.example", "https://a.example:444"));
	assert_false(outgoing_same_origin("https://a.example", "https://a.example@b.example"));
}

static void no_proxy_lists(void)
{
	static const char list[] = "example.org, .example.net,192.0.2.0/24 2001:db8::1,100.7";

	assert_true(proxy_excluded(list, "example.org") &&
		    proxy_excluded(list, "a.example.org"));
	assert_true(proxy_excluded(list, "example.net") && proxy_excluded("*", "a"));
	assert_true(proxy_excluded(list, "192.0.2.7") && proxy_excluded(list, "2001:db8::1"));
	assert_false(proxy_excluded(list, "badexample.org") || proxy_excluded(list, "org"));
	assert_false(proxy_excluded(list, "198.51.100.7") || proxy_excluded("", "a"));
}

static void proxy_settings(void)
{
	static const char *const invalid[] = {"socks5://p.example",
					      "http://u:se/cret@p.example",
					      "http://u:secret@p.example/path", "http://"};
	char why[512];

	for (size_t i = 0; i < countof(invalid); i++) {
		assert_true(settings_set("gateway.outgoing_proxy", invalid[i], why,
					 sizeof(why)) < 0);
		assert_null(strstr(why, "cret"));
	}
	assert_true(settings_set("gateway.outgoing_no_proxy", "a.example:80", why,
				 sizeof(why)) < 0);
	assert_int_equal(settings_set("gateway.outgoing_no_proxy", "*.A.example [::1]", why,
				      sizeof(why)),
			 0);
	assert_string_equal(settings()->gateway_outgoing_no_proxy, "a.example,::1");

	setenv("https_proxy", "http://environment.example", 1);
	setenv("no_proxy", "b.example", 1);
	assert_string_equal(proxy_select(OUTGOING_PROXY_DEFAULT, true, "c.example"),
			    "http://environment.example");
	assert_null(proxy_select(OUTGOING_PROXY_DEFAULT, true, "b.example"));
	assert_null(proxy_select(OUTGOING_PROXY_SETTING, true, "c.example"));
	assert_int_equal(
		settings_set("gateway.outgoing_proxy", "u:p@p.example:3128/", why, sizeof(why)),
		0);
	assert_string_equal(proxy_select(OUTGOING_PROXY_DEFAULT, true, "b.example"),
			    "http://u:p@p.example:3128");
	assert_null(proxy_select(OUTGOING_PROXY_DEFAULT, true, "x.a.example"));
	assert_null(proxy_select(OUTGOING_PROXY_NONE, true, "c.example"));
}

struct test_case {
	void (*run)(void);
	bool done;
};

static void test_main(void *arg)
{
	struct test_case *c = arg;

	c->run();
	c->done = true;
}

static void run_in_task(void **state)
{
	struct test_case *c = *state;

	early = hang_up = false;
	arena = arena_new();
	client = outgoing_new(loop);
	assert_non_null(task_spawn(loop, "test", NULL, test_main, c));
	while (!c->done)
		loop_turn(loop, 100);
	outgoing_free(client);
	arena_free(arena);
}

/* clang-format off */
#define TEST(f) {#f, run_in_task, NULL, NULL, &(struct test_case){.run = (f)}}
/* clang-format on */

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(headers_of_the_final_response),
		TEST(unread_body_stays_in_the_kernel),
		TEST(decompression_pauses_and_resumes),
		TEST(size_limits),
		TEST(truncated_response_is_an_error),
		TEST(timeouts_and_cancellation),
		TEST(connections_are_shared_only_under_the_same_guard),
		TEST(outage_is_not_reported_as_a_refusal),
		TEST(invalid_requests_are_not_sent),
		TEST(streamed_request_body),
		TEST(locations_and_origins),
		TEST(no_proxy_lists),
		TEST(proxy_settings),
	};
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr = {htonl(INADDR_LOOPBACK)}};
	socklen_t len = sizeof(address);
	static int listener;
	pthread_t server;
	int failed;

	/* A failed assertion cannot jump out of a task. */
	setenv("CMOCKA_TEST_ABORT", "1", 1);
	signal(SIGPIPE, SIG_IGN);
	pattern = xmalloc(LARGE);
	for (size_t i = 0; i < LARGE; i++)
		pattern[i] = (char)(i % 251);
	listener = socket(AF_INET, SOCK_STREAM, 0);
	if (bind(listener, (struct sockaddr *)&address, len) < 0 || listen(listener, 16) < 0 ||
	    getsockname(listener, (struct sockaddr *)&address, &len) < 0)
		fatal("cannot listen on loopback");
	snprintf(url, sizeof(url), "http://" LOOPBACK ":%d/", ntohs(address.sin_port));
	pthread_create(&server, NULL, serve, &listener);
	loop = loop_new();
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	shutdown(listener, SHUT_RDWR);
	pthread_join(server, NULL);
	task_shutdown();
	loop_free(loop);
	return failed;
}
