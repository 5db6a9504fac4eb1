/*
 * ZeroMQ sockets on the event loop.
 *
 * ZMQ_FD is edge-triggered, and any send or receive may consume the event. So after every
 * wake-up and after every send, ZMQ_EVENTS must be read again. `pass` is the deferred call that
 * does so; a pass that stops early for fairness queues itself again.
 *
 * The connection state of a DEALER comes from a monitor socket (PAIR over inproc), whose fd is
 * edge-triggered, too, with the same rule.
 *
 * After a failed handshake ZeroMQ may give up for ever: when the other side wants keys and this
 * one has none, or the other way round. So a DEALER connects anew after a second.
 *
 * A received payload frame stays in its zmq_msg_t, which moves into a small heap block that the
 * buf releases. A sent buf is given to ZeroMQ with a free function that drops the reference on
 * whatever I/O thread it runs.
 */
#include "proto/async/zsock.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

#include "proto/async/zkeys.h"
#include "proto/async/zsock_private.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/base/sanitizer.h"
#include "proto/settings/settings.h"

constexpr int MESSAGES_A_PASS = 64;
constexpr int RECONNECT_MIN_MS = 50;
constexpr int RECONNECT_MAX_MS = 1000;
#define HEARTBEAT_MS	     peer_timeout_ms(5000)
#define HEARTBEAT_TIMEOUT_MS peer_timeout_ms(20000)
#define KEEPALIVE_S	     (peer_timeout_ms(15000) / 1000)
#define KEEPALIVE_RETRY_S    ((peer_timeout_ms(1000) + 999) / 1000)
#define HANDSHAKE_MS	     peer_timeout_ms(5000)
constexpr int CONNECT_MS = 3000; /* a peer that was replaced does not even refuse */
constexpr int CURVE_BYTES = 64;	 /* more than encryption adds to a frame */
/* clang-format off */
#define FAILED_HANDSHAKES (ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | \
			   ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH)
#define LINK_EVENTS (ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED | FAILED_HANDSHAKES)
/* clang-format on */

struct zsock {
	struct loop *loop;
	struct buf_pool *pool;
	struct zsock_handler handler;
	void *arg;
	void *socket;
	void *monitor;
	bool router;
	bool keyed;
	bool up;
	bool revoked;
	bool paused;
	bool blocked; /* a send failed: tell when it works again */
	struct watch watch;
	struct watch monitor_watch;
	struct deferred pass;
	struct timer again;	/* DEALER: connect anew */
	struct peer_key server; /* which the other side has to have */
	unsigned attempt;	/* the next one */
	char endpoint[ADDRESS_TEXT_MAX];
};

static void *context;

void *zsock_context(void)
{
	assert(context != NULL);
	return context;
}

void zsock_setup(int io_threads)
{
	assert(context == NULL);
	context = zmq_ctx_new();
	if (context == NULL || zmq_ctx_set(context, ZMQ_IO_THREADS, io_threads) < 0 ||
	    zmq_ctx_set(context, ZMQ_MAX_SOCKETS, 8192) < 0)
		fatal("cannot start ZeroMQ: %s", zmq_strerror(zmq_errno()));
}

void zsock_teardown(void)
{
	if (context == NULL)
		return;
	while (zmq_ctx_term(context) < 0 && zmq_errno() == EINTR)
		;
	context = NULL;
}

static void set_int(struct zsock *z, int option, int value)
{
	if (zmq_setsockopt(z->socket, option, &value, sizeof(value)) < 0)
		fatal("cannot set a ZeroMQ socket option: %s", zmq_strerror(zmq_errno()));
}

static int get_int(void *socket, int option)
{
	int value = 0;
	size_t size = sizeof(value);

	if (zmq_getsockopt(socket, option, &value, &size) < 0)
		fatal("cannot read a ZeroMQ socket option: %s", zmq_strerror(zmq_errno()));
	return value;
}

static void apply_options(struct zsock *z, const struct zsock_options *o)
{
	int64_t max = (int64_t)o->max_frame + CURVE_BYTES;

	set_int(z, ZMQ_LINGER, 0);
	set_int(z, ZMQ_SNDHWM, o->send_hwm);
	set_int(z, ZMQ_RCVHWM, o->recv_hwm);
	/*
	 * Both sides send heartbeats, so ZMQ_HEARTBEAT_TTL is not needed. It must stay unset:
	 * the receiving libzmq takes it modulo 65,536 ms, and would close idle connections.
	 */
	if (!o->no_heartbeats) {
		set_int(z, ZMQ_HEARTBEAT_IVL, HEARTBEAT_MS);
		set_int(z, ZMQ_HEARTBEAT_TIMEOUT, HEARTBEAT_TIMEOUT_MS);
	} else {
		set_int(z, ZMQ_TCP_KEEPALIVE, 1);
		set_int(z, ZMQ_TCP_KEEPALIVE_IDLE, KEEPALIVE_S);
		set_int(z, ZMQ_TCP_KEEPALIVE_INTVL, KEEPALIVE_RETRY_S);
	}
	/* TCP_USER_TIMEOUT. Neither heartbeats nor keepalives are sent while output is stuck.
	 */
	set_int(z, ZMQ_TCP_MAXRT, HEARTBEAT_TIMEOUT_MS);
	set_int(z, ZMQ_HANDSHAKE_IVL, HANDSHAKE_MS);
	set_int(z, ZMQ_CONNECT_TIMEOUT, CONNECT_MS);
	set_int(z, ZMQ_IPV6, 1);
	if (zmq_setsockopt(z->socket, ZMQ_MAXMSGSIZE, &max, sizeof(max)) < 0)
		fatal("cannot set the ZeroMQ message size limit: %s",
		      zmq_strerror(zmq_errno()));
	if (z->router) {
		set_int(z, ZMQ_ROUTER_MANDATORY, 1);
	} else {
		set_int(z, ZMQ_IMMEDIATE, 1);
		set_int(z, ZMQ_RECONNECT_IVL, RECONNECT_MIN_MS);
		set_int(z, ZMQ_RECONNECT_IVL_MAX, RECONNECT_MAX_MS);
	}
}

static void release_frame(void *hint)
{
	zmq_msg_t *frame = hint;

	zmq_msg_close(frame);
	free(frame);
}

/* Moves the frame out. */
static struct buf *buf_of_frame(struct zsock *z, zmq_msg_t *frame)
{
	zmq_msg_t *kept = xmalloc(sizeof(*kept));

	zmq_msg_init(kept);
	zmq_msg_move(kept, frame);
	return buf_wrap(z->pool, zmq_msg_data(kept), zmq_msg_size(kept), release_frame, kept);
}

static int receive_frame(struct zsock *z, zmq_msg_t *frame)
{
	int rc;

	zmq_msg_init(frame);
	do {
		rc = zmq_msg_recv(frame, z->socket, ZMQ_DONTWAIT);
	} while (rc < 0 && zmq_errno() == EINTR);
	if (rc < 0)
		zmq_msg_close(frame);
	return rc;
}

static void drop_parts(struct zmsg *msg)
{
	while (msg->parts > 0)
		buf_unref(msg->part[--msg->parts]);
}

/* Receive the payload frames after the header; true when the message is well-formed. */
static bool receive_parts(struct zsock *z, struct zmsg *msg, bool more)
{
	bool sound = true;

	while (more) {
		zmq_msg_t frame;

		if (receive_frame(z, &frame) < 0)
			return false;
		more = zmq_msg_more(&frame);
		if (msg->parts < ZMSG_PARTS && zmq_msg_size(&frame) > 0)
			msg->part[msg->parts++] = buf_of_frame(z, &frame);
		else
			sound = false;
		zmq_msg_close(&frame);
	}
	return sound;
}

/* zkeys.c has made it the client's user id. */
static void note_key(struct zmsg *msg, zmq_msg_t *frame)
{
	const char *name = zmq_msg_gets(frame, "User-Id");

	if (name != NULL && peer_key_parse(name, &msg->key) < 0)
		msg->key.set = false;
}

/* 1: got one; 0: none there. Messages are atomic: once the first frame is here, all are. */
static int receive_message(struct zsock *z)
{
	struct zmsg msg = {};
	zmq_msg_t frame;
	bool more = true, sound = true;

	if (receive_frame(z, &frame) < 0)
		return 0;
	if (z->router) {
		sound = zmq_msg_size(&frame) <= ZPEER_MAX;
		msg.peer.len = sound ? (uint8_t)zmq_msg_size(&frame) : 0;
		memcpy(msg.peer.id, zmq_msg_data(&frame), msg.peer.len);
		more = zmq_msg_more(&frame);
		zmq_msg_close(&frame);
		if (!more || receive_frame(z, &frame) < 0)
			return 1;
	}
	more = zmq_msg_more(&frame);
	if (z->keyed)
		note_key(&msg, &frame);
	sound = receive_parts(z, &msg, more) && sound && zmq_msg_size(&frame) <= ZMSG_HEAD_MAX;
	msg.head = zmq_msg_data(&frame);
	msg.head_len = zmq_msg_size(&frame);
	if (sound)
		z->handler.on_message(z->arg, &msg);
	else
		drop_parts(&msg);
	zmq_msg_close(&frame);
	return 1;
}

static void on_pass(void *arg)
{
	struct zsock *z = arg;
	int events;

	for (int n = 0; n < MESSAGES_A_PASS; n++) {
		events = get_int(z->socket, ZMQ_EVENTS);
		if ((events & ZMQ_POLLOUT) && z->blocked) {
			z->blocked = false;
			if (z->handler.on_writable != NULL)
				z->handler.on_writable(z->arg);
		}
		if (!(events & ZMQ_POLLIN) || z->paused || receive_message(z) == 0)
			return;
	}
	deferred_queue(&z->pass);
}

static void on_ready(void *arg, int)
{
	on_pass(arg);
}

static void set_link(struct zsock *z, bool up)
{
	if (z->up == up)
		return;
	z->up = up;
	z->revoked = false;
	if (up)
		timer_stop(&z->again);
	if (z->handler.on_link != NULL)
		z->handler.on_link(z->arg, up);
	deferred_queue(&z->pass);
}

/* When the other side just hung up, ZeroMQ tries again by itself, but only with the same key.
 */
static void note_failed_handshake(struct zsock *z, uint16_t event)
{
	bool same_key = z->handler.server_key == NULL ||
			peer_key_same(z->handler.server_key(z->arg, z->attempt), &z->server);

	if (event == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL && same_key)
		return;
	if (!z->up && !timer_running(&z->again))
		timer_start(&z->again, RECONNECT_MAX_MS);
}

/* An event is two frames: number and value, then the endpoint. 0: none there. */
static int receive_event(struct zsock *z)
{
	zmq_msg_t frame;
	uint16_t event = 0;
	uint32_t value = 0;

	zmq_msg_init(&frame);
	if (zmq_msg_recv(&frame, z->monitor, ZMQ_DONTWAIT) < 0) {
		zmq_msg_close(&frame);
		return 0;
	}
	if (zmq_msg_size(&frame) >= sizeof(event) + sizeof(value)) {
		memcpy(&event, zmq_msg_data(&frame), sizeof(event));
		memcpy(&value, (char *)zmq_msg_data(&frame) + sizeof(event), sizeof(value));
	}
	if (event == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH)
		z->revoked = value == 400; /* the ZAP status from zkeys.c */
	while (zmq_msg_more(&frame) && zmq_msg_recv(&frame, z->monitor, ZMQ_DONTWAIT) >= 0)
		;
	zmq_msg_close(&frame);
	if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED)
		set_link(z, true);
	else if (event == ZMQ_EVENT_DISCONNECTED)
		set_link(z, false);
	else if (event & FAILED_HANDSHAKES)
		note_failed_handshake(z, event);
	return 1;
}

static void on_monitor(void *arg, int)
{
	struct zsock *z = arg;

	/* Deliver replies that arrived before the connection was lost first. */
	on_pass(z);
	while (receive_event(z))
		;
}

static void watch_socket(struct zsock *z, void *socket, struct watch *w,
			 void (*fn)(void *, int))
{
	int fd = get_int(socket, ZMQ_FD);

	watch_init(w, z->loop, fd, fn, z);
	watch_want(w, WATCH_READ);
}

static int open_at(struct zsock *z, const char *address, int (*open)(void *, const char *))
{
	char url[ADDRESS_TEXT_MAX + 8];
	struct address parsed;
	int rc;

	rc = address_parse(address, &parsed);
	if (rc < 0)
		return rc;
	snprintf(url, sizeof(url), "tcp://%s", address);
	return open(z->socket, url) < 0 ? -zmq_errno() : 0;
}

static int connect_dealer(struct zsock *z)
{
	if (z->handler.server_key != NULL) {
		z->server = *z->handler.server_key(z->arg, z->attempt++);
		zkeys_setup_client(z->socket, &z->server);
	}
	return open_at(z, z->endpoint, zmq_connect);
}

static void on_again(void *arg)
{
	struct zsock *z = arg;
	int rc = open_at(z, z->endpoint, zmq_disconnect);

	if (rc == 0 || rc == -ENOENT) /* which it has given up */
		rc = connect_dealer(z);
	if (rc < 0)
		fatal("cannot reconnect to %s: %s", z->endpoint, err_text(rc));
}

/* The error of a socket that could not be made: too few files may be open. */
static int socket_error(void)
{
	int error = zmq_errno();

	if (error != EMFILE && error != ENFILE)
		fatal("cannot create a ZeroMQ socket: %s", zmq_strerror(error));
	return -error;
}

static int zsock_new(struct loop *l, struct buf_pool *pool, int type,
		     const struct zsock_options *o, const struct zsock_handler *h, void *arg,
		     struct zsock **out)
{
	void *socket = zmq_socket(context, type);
	struct zsock *z;

	assert(context != NULL);
	if (socket == NULL)
		return socket_error();
	z = xcalloc(1, sizeof(*z));
	z->loop = l;
	z->pool = pool;
	z->handler = *h;
	z->arg = arg;
	z->router = type == ZMQ_ROUTER;
	z->socket = socket;
	apply_options(z, o);
	deferred_init(&z->pass, l, on_pass, z);
	timer_init(&z->again, l, on_again, z);
	*out = z;
	return 0;
}

static void start(struct zsock *z)
{
	watch_socket(z, z->socket, &z->watch, on_ready);
	deferred_queue(&z->pass);
}

/* A name is never reused, because ZeroMQ's own thread releases it some time after the close. */
static int start_monitor(struct zsock *z)
{
	static atomic_ulong monitors;
	char name[64];

	snprintf(name, sizeof(name), "inproc://monitor-%lu", atomic_fetch_add(&monitors, 1));
	z->monitor = zmq_socket(context, ZMQ_PAIR);
	if (z->monitor == NULL || zmq_socket_monitor(z->socket, name, LINK_EVENTS) < 0)
		return socket_error();
	if (zmq_connect(z->monitor, name) < 0)
		fatal("cannot monitor ZeroMQ connections: %s", zmq_strerror(zmq_errno()));
	watch_socket(z, z->monitor, &z->monitor_watch, on_monitor);
	/* The fd signals new events only after the pipe was found empty once. */
	while (receive_event(z))
		;
	return 0;
}

/* ZeroMQ's last endpoint is tcp://HOST:PORT. */
static void last_endpoint(struct zsock *z, char out[ADDRESS_TEXT_MAX])
{
	char text[ADDRESS_TEXT_MAX + 8];
	size_t size = sizeof(text);

	if (zmq_getsockopt(z->socket, ZMQ_LAST_ENDPOINT, text, &size) < 0)
		fatal("cannot read a ZeroMQ endpoint: %s", zmq_strerror(zmq_errno()));
	snprintf(out, ADDRESS_TEXT_MAX, "%.*s", ADDRESS_TEXT_MAX - 1,
		 strncmp(text, "tcp://", 6) == 0 ? text + 6 : text);
}

int zsock_router(struct loop *l, struct buf_pool *pool, const char *address,
		 const struct zsock_options *o, const struct zsock_handler *h, void *arg,
		 struct zsock **out)
{
	struct zsock *z;
	int rc = zsock_new(l, pool, ZMQ_ROUTER, o, h, arg, &z);

	if (rc < 0)
		return rc;
	z->keyed = o->keyed || o->needs_token;
	if (o->keyed)
		zkeys_setup_server(z->socket);
	else if (o->needs_token)
		zkeys_setup_token_server(z->socket);
	rc = open_at(z, address, zmq_bind);
	if (rc < 0) {
		zsock_close(z);
		return rc;
	}
	last_endpoint(z, z->endpoint);
	start(z);
	*out = z;
	return 0;
}

int zsock_router_add_open(struct zsock *z, const char *address, char bound[ADDRESS_TEXT_MAX])
{
	int rc;

	set_int(z, ZMQ_CURVE_SERVER, 0);
	rc = open_at(z, address, zmq_bind);
	if (rc == 0)
		last_endpoint(z, bound);
	return rc;
}

int zsock_dealer(struct loop *l, struct buf_pool *pool, const char *address,
		 const struct zsock_options *o, const struct zsock_handler *h, void *arg,
		 struct zsock **out)
{
	struct zsock *z;
	int rc = zsock_new(l, pool, ZMQ_DEALER, o, h, arg, &z);

	if (rc < 0)
		return rc;
	snprintf(z->endpoint, sizeof(z->endpoint), "%s", address);
	if (o->token != NULL)
		zkeys_setup_token_client(z->socket, o->token);
	rc = start_monitor(z);
	if (rc < 0) {
		zsock_close(z);
		return rc;
	}
	start(z);
	rc = connect_dealer(z);
	if (rc < 0) {
		zsock_close(z);
		return rc;
	}
	*out = z;
	return 0;
}

void zsock_close(struct zsock *z)
{
	if (z == NULL)
		return;
	deferred_cancel(&z->pass);
	timer_fini(&z->again);
	watch_fini(&z->watch);
	if (z->monitor != NULL) {
		watch_fini(&z->monitor_watch);
		zmq_socket_monitor(z->socket, NULL, 0);
		zmq_close(z->monitor);
	}
	zmq_close(z->socket);
	free(z);
}

const char *zsock_endpoint(const struct zsock *z)
{
	return z->endpoint;
}

uint16_t zsock_port(const struct zsock *z)
{
	return (uint16_t)strtol(strrchr(z->endpoint, ':') + 1, NULL, 10);
}

bool zsock_up(const struct zsock *z)
{
	return z->up;
}

bool zsock_revoked(const struct zsock *z)
{
	return z->revoked;
}

#if WITH_TSAN
/*
 * ThreadSanitizer cannot see the synchronization inside ZeroMQ. These suppressions cover ZeroMQ
 * and its dependencies, and send_buf() and drop_buf() annotate the transfer of a buffer. They
 * also cover libevent, because they hide the closing of the descriptors that it polls.
 */
const char *tsan_suppressions(void) __asm__("__tsan_default_suppressions");

const char *tsan_suppressions(void)
{
	return "called_from_lib:libzmq.so\n"
	       "called_from_lib:libevent_core\n"
	       "called_from_lib:libsodium.so\n"
	       "called_from_lib:libstdc++.so\n";
}
#endif

static void drop_buf(void *, void *hint)
{
	TSAN_ACQUIRE(hint);
	buf_unref(hint);
}

static int send_copy(struct zsock *z, const void *data, size_t len, bool more)
{
	int flags = ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0);
	int rc;

	do {
		rc = zmq_send(z->socket, data, len, flags);
	} while (rc < 0 && zmq_errno() == EINTR);
	return rc < 0 ? -zmq_errno() : 0;
}

/* The frame has its own reference, which is dropped with it, sent or not. */
static int send_buf(struct zsock *z, struct buf *b, bool more)
{
	zmq_msg_t frame;
	int rc;

	if (zmq_msg_init_data(&frame, b->data, b->len, drop_buf, buf_ref(b)) < 0)
		fatal("out of memory sending a frame");
	TSAN_RELEASE(b);
	do {
		rc = zmq_msg_send(&frame, z->socket, ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0));
	} while (rc < 0 && zmq_errno() == EINTR);
	if (rc >= 0)
		return 0;
	zmq_msg_close(&frame);
	return ERR_PEER_GONE;
}

static int failed(struct zsock *z, int rc)
{
	if (rc == -EHOSTUNREACH)
		rc = ERR_PEER_GONE;
	if (rc == -EAGAIN)
		z->blocked = true;
	deferred_queue(&z->pass);
	return rc;
}

int zsock_send(struct zsock *z, const struct zmsg *msg)
{
	int rc;

	assert(z->router == (msg->peer.len > 0));
	assert(msg->parts <= ZMSG_PARTS && msg->head_len <= ZMSG_HEAD_MAX);
	if (z->router) {
		rc = send_copy(z, msg->peer.id, msg->peer.len, true);
		if (rc < 0)
			return failed(z, rc);
	}
	rc = send_copy(z, msg->head, msg->head_len, msg->parts > 0);
	if (rc < 0)
		return failed(z, rc);
	/*
	 * The first frame fitted into the pipe, so the others do. If the connection ends in
	 * between, a later frame fails; the rest must still be sent, because ZeroMQ skips up to
	 * the last frame of the message.
	 */
	for (unsigned i = 0; i < msg->parts; i++) {
		int part_rc = send_buf(z, msg->part[i], i + 1 < msg->parts);

		rc = rc < 0 ? rc : part_rc;
	}
	if (rc < 0)
		return failed(z, rc);
	for (unsigned i = 0; i < msg->parts; i++)
		buf_unref(msg->part[i]);
	deferred_queue(&z->pass);
	return 0;
}

void zsock_pause(struct zsock *z)
{
	z->paused = true;
}

void zsock_resume(struct zsock *z)
{
	z->paused = false;
	deferred_queue(&z->pass);
}
