/*
 * evhttp is sufficient here: GET without bodies, small answers, operators only. It cannot
 * stream request bodies, so users' requests have their own HTTP server (gateway/http).
 */
#include "proto/async/health_listener.h"

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/util.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/async/listener.h"
#include "proto/async/loop_event.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

#define TIMEOUT_S (peer_timeout_ms(5000) / 1000)
constexpr int HEAD_MAX = 8192;
constexpr int BACKLOG = 128;

struct probe {
	struct evhttp *http;
	struct evhttp_bound_socket *socket[PROBE_SOCKETS_MAX];
	unsigned sockets; /* 0: it takes no connections */
	const struct probe_hooks *hooks;
	void *arg;
};

static void answer(struct evhttp_request *rq, int code, const char *type, const char *text,
		   size_t len)
{
	struct evbuffer *body = evbuffer_new();

	if (body == NULL)
		fatal("out of memory answering a probe");
	evbuffer_add(body, text, len);
	evhttp_add_header(evhttp_request_get_output_headers(rq), "Content-Type", type);
	evhttp_add_header(evhttp_request_get_output_headers(rq), "Cache-Control", "no-store");
	evhttp_add_header(evhttp_request_get_output_headers(rq), "Connection", "close");
	evhttp_send_reply(rq, code, NULL, body);
	evbuffer_free(body);
}

static void answer_with(struct evhttp_request *rq, void (*print)(void *, FILE *), void *arg,
			const char *type)
{
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);

	if (out == NULL)
		fatal("out of memory answering a probe");
	print(arg, out);
	fclose(out);
	answer(rq, 200, type, text, len);
	free(text);
}

static void on_livez(struct evhttp_request *rq, void *)
{
	answer(rq, 200, "text/plain", "ok\n", 3);
}

static void answer_whether(struct evhttp_request *rq, bool (*is_so)(void *, FILE *),
			   const struct probe *p)
{
	const char *query = evhttp_uri_get_query(evhttp_request_get_evhttp_uri(rq));
	char *why = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&why, &len);
	int code;

	if (out == NULL)
		fatal("out of memory answering a probe");
	if (p->hooks->ready_for != NULL && query != NULL && strncmp(query, "for=", 4) == 0)
		code = p->hooks->ready_for(p->arg, query + 4, out);
	else
		code = is_so(p->arg, out) ? 200 : 503;
	fclose(out);
	if (code == 200 && len == 0)
		answer(rq, 200, "text/plain", "ok\n", 3);
	else
		answer(rq, code, "text/plain", why, len);
	free(why);
}

static void on_readyz(struct evhttp_request *rq, void *arg)
{
	struct probe *p = arg;
	const char *padding =
		evhttp_find_header(evhttp_request_get_input_headers(rq), "X-Padding");

	/* The echo lets a load balancer test full-size packets in both directions. */
	if (padding != NULL)
		evhttp_add_header(evhttp_request_get_output_headers(rq), "X-Padding", padding);
	answer_whether(rq, p->hooks->ready, p);
}

static void on_settledz(struct evhttp_request *rq, void *arg)
{
	struct probe *p = arg;

	answer_whether(rq, p->hooks->settled, p);
}

static void on_metrics(struct evhttp_request *rq, void *arg)
{
	struct probe *p = arg;

	answer_with(rq, p->hooks->metrics, p->arg, "text/plain; version=0.0.4");
}

static void on_targets(struct evhttp_request *rq, void *arg)
{
	struct probe *p = arg;
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	bool known;

	if (out == NULL)
		fatal("out of memory answering a probe");
	known = p->hooks->targets(p->arg, out);
	fclose(out);
	answer(rq, known ? 200 : 404, known ? "application/json" : "text/plain", text, len);
	free(text);
}

static bool comes_from_here(struct evhttp_request *rq)
{
	unsigned char v4[4], v6[16];
	char *from = NULL;
	ev_uint16_t port;

	evhttp_connection_get_peer(evhttp_request_get_connection(rq), &from, &port);
	if (from == NULL)
		return false;
	if (evutil_inet_pton(AF_INET, from, v4) == 1)
		return v4[0] == 127;
	return evutil_inet_pton(AF_INET6, from, v6) == 1 &&
	       memcmp(v6, &in6addr_loopback, sizeof(v6)) == 0;
}

/* It names users' requests, and health checks need this listener on addresses that others
 * reach. */
static void on_tasks(struct evhttp_request *rq, void *arg)
{
	static const char refusal[] = "the task list is available only on loopback: use "
				      "127.0.0.1 or [::1]\n";
	struct probe *p = arg;

	if (!comes_from_here(rq)) {
		answer(rq, 403, "text/plain", refusal, sizeof(refusal) - 1);
		return;
	}
	answer_with(rq, p->hooks->tasks, p->arg, "text/plain");
}

static struct probe *probe_new(struct loop *l, const struct probe_hooks *hooks, void *arg)
{
	struct probe *p = xcalloc(1, sizeof(*p));

	p->hooks = hooks;
	p->arg = arg;
	p->http = evhttp_new(loop_event_base(l));
	if (p->http == NULL)
		fatal("cannot create the health and metrics listener");
	evhttp_set_allowed_methods(p->http, EVHTTP_REQ_GET);
	evhttp_set_max_headers_size(p->http, HEAD_MAX);
	evhttp_set_max_body_size(p->http, 0);
	evhttp_set_timeout(p->http, TIMEOUT_S);
	evhttp_set_cb(p->http, "/livez", on_livez, p);
	evhttp_set_cb(p->http, "/readyz", on_readyz, p);
	if (hooks->settled != NULL)
		evhttp_set_cb(p->http, "/settledz", on_settledz, p);
	evhttp_set_cb(p->http, "/metrics", on_metrics, p);
	if (hooks->targets != NULL)
		evhttp_set_cb(p->http, "/targets", on_targets, p);
	evhttp_set_cb(p->http, "/debug/tasks", on_tasks, p);
	return p;
}

/* `beside`: others may listen at the same address. */
static int bind_private(int fd, const struct sockaddr_storage *ss, socklen_t len,
			const void *beside)
{
	int one = 1, rc = listener_set_v6only(fd, ss);

	if (rc == 0 && *(const bool *)beside)
		rc = setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof(one));
	return rc == 0 ? bind(fd, (const struct sockaddr *)ss, len) : rc;
}

static int open_socket(const char *address, bool beside)
{
	struct sockaddr_storage ss;
	struct address a;
	socklen_t len;
	int rc = address_parse(address, &a);

	if (rc == 0)
		rc = address_socket(a.host, a.port, &ss, &len);
	return rc < 0 ? rc : listener_open(&ss, len, BACKLOG, bind_private, &beside);
}

static void take_socket(struct probe *p, int fd)
{
	struct evhttp_bound_socket *s = evhttp_accept_socket_with_handle(p->http, fd);

	if (s == NULL)
		fatal("cannot use the socket of the health and metrics listener");
	assert(p->sockets < PROBE_SOCKETS_MAX);
	p->socket[p->sockets++] = s;
}

static bool family_missing(int rc)
{
	return rc == -EAFNOSUPPORT || rc == -EADDRNOTAVAIL;
}

int probe_listen(struct probe *p, const char *addresses, bool beside)
{
	int rc = 0;

	for (const char *at = addresses; *at != '\0'; at += *at == ',') {
		char address[ADDRESS_TEXT_MAX];
		int fd;

		snprintf(address, sizeof(address), "%.*s", (int)strcspn(at, ","), at);
		at += strcspn(at, ",");
		fd = open_socket(address, beside);
		if (fd >= 0) {
			take_socket(p, fd);
			continue;
		}
		log_line(family_missing(fd) ? LOG_WARN : LOG_ERROR,
			 "cannot open the health and metrics listener", "address=%s why=\"%s\"",
			 address, err_text(fd));
		rc = fd;
		if (!family_missing(fd))
			return rc;
	}
	return p->sockets > 0 ? 0 : rc;
}

int probe_open(struct loop *l, const char *addresses, const struct probe_hooks *hooks,
	       void *arg, struct probe **out)
{
	struct probe *p = probe_new(l, hooks, arg);
	int rc = probe_listen(p, addresses, false);

	if (rc < 0)
		probe_close(p);
	else
		*out = p;
	return rc;
}

struct probe *probe_open_socket(struct loop *l, int fd, const struct probe_hooks *hooks,
				void *arg)
{
	struct probe *p = probe_new(l, hooks, arg);

	take_socket(p, fd);
	return p;
}

void probe_leave(struct probe *p)
{
	while (p->sockets > 0)
		evhttp_del_accept_socket(p->http, p->socket[--p->sockets]);
}

void probe_close(struct probe *p)
{
	if (p == NULL)
		return;
	evhttp_free(p->http);
	free(p);
}
