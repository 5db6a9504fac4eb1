/* Manages the connection to a daemon's read port: connecting, retrying and sending requests. */
#include "storage/client/read_link.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"
#include "proto/wire/frame.h"
#include "storage/client/client_private.h"

#define CONNECT_MS peer_timeout_ms(5000)
constexpr int RECONNECT_MS = 1000;
/* The retry delay after a failed attempt. A firewall may be blocking the port. */
constexpr int FAILED_RETRY_MS = 30000;
/* How long reads wait for a port that has worked before. */
constexpr int REOPEN_MS = 200;

void read_link_init(struct node *n)
{
	calls_init(&n->read_link.calls, n->client->loop);
}

void read_link_fini(struct node *n)
{
	calls_fini(&n->read_link.calls);
}

void read_link_close(struct node *n)
{
	struct read_link *l = &n->read_link;
	struct wire_stream *stream = l->stream;

	l->stream = NULL;
	wire_stream_close(stream);
	calls_fail_all(&l->calls, ERR_PEER_GONE);
}

void read_link_set_offer(struct node *n, const struct stream_offer *offer)
{
	struct read_link *l = &n->read_link;

	if (offer->port != l->port)
		l->retry_ms = 0;
	/*
	 * If a daemon with a key offers no secret, do not fall back to an unencrypted
	 * connection.
	 */
	l->port = n->self.key.set && !offer->keyed ? 0 : offer->port;
	l->side.key = n->own;
	memcpy(l->side.secret, offer->secret, sizeof(l->side.secret));
}

static void on_message(void *arg, struct zmsg *msg)
{
	struct node *n = arg;
	struct arena *a = arena_new();
	struct wire_reply reply;
	int rc = frame_decode_reply(a, msg->head, msg->head_len, &reply);

	if (rc == 0)
		(void)calls_match(&n->read_link.calls, &reply, msg);
	else
		log_warn("reply dropped", "node=%u err=\"%s\"", n->self.id, err_text(rc));
	for (unsigned i = 0; rc < 0 && i < msg->parts; i++)
		buf_unref(msg->part[i]);
	arena_free(a);
}

static void on_up(void *arg)
{
	struct node *n = arg;

	n->read_link.used = true;
	rpc_pump(n);
}

static void close_and_back_off(struct node *n, const char *why)
{
	struct read_link *l = &n->read_link;

	l->retry_ms = clock_now_ms() + (l->used ? RECONNECT_MS : FAILED_RETRY_MS);
	if (!l->used)
		log_info("cannot connect to a storage daemon's read port; reading through its "
			 "bulk port instead",
			 "node=%u address=%s port=%u why=\"%s\"", n->self.id, n->self.bulk,
			 l->port, why);
	read_link_close(n);
}

static void on_end(void *arg, int why)
{
	close_and_back_off(arg, err_text(why));
}

/* Returns a socket that is connecting to the read port on the bulk port's host, or -errno. */
static int connect_to(const struct node *n)
{
	struct sockaddr_storage at;
	struct address bulk;
	socklen_t len;
	int fd, rc = address_parse(n->self.bulk, &bulk);

	if (rc == 0)
		rc = address_socket(bulk.host, n->read_link.port, &at, &len);
	if (rc < 0)
		return rc;
	fd = socket(at.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (connect(fd, (struct sockaddr *)&at, len) == 0 || errno == EINPROGRESS)
		return fd;
	rc = -errno;
	close(fd);
	return rc;
}

static void open_stream(struct node *n, int64_t now_ms)
{
	static const struct wire_stream_handler handler = {on_message, on_up, on_end};
	struct read_link *l = &n->read_link;
	struct wire_stream_options o = {.payload_max = WIRE_PIECE_MAX,
					.side = n->self.key.set ? &l->side : NULL};
	int fd = connect_to(n);

	if (fd < 0) {
		l->retry_ms = now_ms + FAILED_RETRY_MS;
		return;
	}
	l->reopened = l->used;
	l->used = false;
	l->opened_ms = now_ms;
	l->stream = wire_stream_new(n->client->loop, n->client->pool, fd, &o, &handler, n);
}

bool read_link_up(struct node *n)
{
	struct read_link *l = &n->read_link;
	int64_t now = clock_now_ms();

	if (l->stream == NULL && l->port != 0 && now >= l->retry_ms)
		open_stream(n, now);
	return l->stream != NULL && wire_stream_up(l->stream);
}

bool read_link_reopening(const struct node *n, int64_t now_ms)
{
	const struct read_link *l = &n->read_link;

	return l->stream != NULL && l->reopened && !l->used &&
	       now_ms - l->opened_ms < REOPEN_MS;
}

void read_link_tick(struct node *n, int64_t now_ms, int64_t paused_ms)
{
	struct read_link *l = &n->read_link;

	l->opened_ms += paused_ms;
	if (l->stream != NULL && !wire_stream_up(l->stream) &&
	    now_ms - l->opened_ms > CONNECT_MS)
		close_and_back_off(n, "no response");
}

static void on_sent(struct wire_stream_out *o)
{
	free(o);
}

void read_link_call(struct node *n, struct call *c, struct wire_request *req,
		    int64_t timeout_ms, call_done_fn *done)
{
	struct wire_stream_out *out = xcalloc(1, sizeof(*out));
	struct arena *a = arena_new();
	size_t len;
	void *head;

	if (timeout_ms > WIRE_DEADLINE_MAX_MS)
		timeout_ms = WIRE_DEADLINE_MAX_MS;
	req->id = call_begin(&n->read_link.calls, c, req->op, clock_now_ms(), timeout_ms, done);
	req->deadline_ms = (uint32_t)timeout_ms;
	head = frame_encode_request(a, req, &len);
	out->done = on_sent;
	wire_stream_send(n->read_link.stream, head, len, out);
	arena_free(a);
}
