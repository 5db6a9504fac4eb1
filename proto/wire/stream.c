/*
 * The state machine of a message stream:
 *
 *     CONNECTING ──▶ HANDSHAKING (TLS only) ──▶ UP ──▶ ENDED
 *
 * On every event, step() attempts all possible I/O.
 *
 * Each read requests exactly the missing bytes of the current lengths, header or payload. No
 * part of the next message needs buffering, and the payload is read into its final location.
 *
 * An encrypted message is read from its file, encrypted and sent in slices, and is also
 * decrypted in slices. Each slice stays in the CPU's cache between those steps.
 */
#include "proto/wire/stream.h"

#include <endian.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/settings/settings.h"

/* Bytes to receive before yielding to the event loop. */
constexpr size_t TURN_BYTES = 2 << 20;
/* The connection is closed if the peer does not acknowledge or read data for this long. */
#define TIMEOUT_MS peer_timeout_ms(20000)
/* Payload bytes per slice. */
constexpr size_t SLICE_BYTES = 128 * 1024;
/* Payloads of this size go into reused huge pages, because fresh memory is costly. */
constexpr size_t ALIGNED_BYTES = 1 << 20;

enum state { CONNECTING, HANDSHAKING, UP, ENDED };

struct wire_stream {
	struct buf_pool *pool;
	const struct wire_stream_handler *handler;
	void *arg;
	size_t payload_max;
	enum state state;
	bool paused;
	bool busy;   /* one of its callbacks may be running */
	bool closed; /* closed from such a callback */
	int fd;
	struct watch watch;
	struct deferred next_step;
	struct stream_side side;
	struct stream_tls *tls; /* NULL without TLS */
	bool blocked;		/* the socket has to become writable first */
	TAILQ_HEAD(, wire_stream_out) out;
	struct buf *slice; /* ciphertext of the first message in `out`, or NULL */
	size_t slice_sent;
	/* The incoming message, of which `have` bytes have arrived. */
	size_t have, head_len, payload_len;
	unsigned char lead[STREAM_LEAD + STREAM_HEAD_MAX];
	unsigned char *payload;
	struct buf *aligned; /* owns `payload`; if NULL, that is from malloc */
	unsigned char tag[STREAM_TAG];
};

static int system_failure(struct wire_stream *s)
{
	if (errno != EAGAIN && errno != EINTR)
		return ERR_PEER_GONE;
	s->blocked = true;
	return -EAGAIN;
}

/* Returns the number of bytes received, or a negative error. */
static ssize_t read_bytes(struct wire_stream *s, void *to, size_t len)
{
	ssize_t n;

	do {
		n = recv(s->fd, to, len, 0);
	} while (n < 0 && errno == EINTR);
	return n > 0 ? n : n < 0 && errno == EAGAIN ? -EAGAIN : ERR_PEER_GONE;
}

/* Returns the number of bytes sent, or a negative error. */
static ssize_t write_bytes(struct wire_stream *s, const void *from, size_t len, bool more)
{
	ssize_t n = send(s->fd, from, len, MSG_NOSIGNAL | (more ? MSG_MORE : 0));

	return n >= 0 ? n : system_failure(s);
}

static ssize_t write_file(struct wire_stream *s, const struct wire_stream_out *o, size_t from)
{
	off_t at = (off_t)(o->offset + from);
	ssize_t n = sendfile(s->fd, o->fd, &at, o->len - from);

	/* 0 means that the file was truncated. */
	return n > 0 ? n : n == 0 ? ERR_CORRUPT : system_failure(s);
}

static void finish_message(struct wire_stream *s, struct wire_stream_out *o)
{
	buf_unref(s->slice);
	s->slice = NULL;
	TAILQ_REMOVE(&s->out, o, link);
	free(o->lead);
	o->done(o);
}

static int send_plaintext(struct wire_stream *s, struct wire_stream_out *o)
{
	ssize_t n = o->sent < o->lead_len ? write_bytes(s, o->lead + o->sent,
							o->lead_len - o->sent, o->len > 0)
					  : write_file(s, o, o->sent - o->lead_len);

	if (n < 0)
		return (int)n;
	o->sent += (size_t)n;
	if (o->sent == o->lead_len + o->len)
		finish_message(s, o);
	return 0;
}

/* The first slice starts with the lengths and the header, and the last ends with the tag. */
static int encrypt_slice(struct wire_stream *s, struct wire_stream_out *o)
{
	size_t lead = o->sent == 0 ? o->lead_len : 0, from = o->sent + lead - o->lead_len;
	size_t len = MIN(o->len - from, SLICE_BYTES);
	unsigned char *bytes;

	if (lead > 0) {
		s->slice = buf_get_reserved(s->pool, lead + len + STREAM_TAG);
		memcpy(s->slice->data, o->lead, STREAM_LEAD);
		stream_tls_begin(s->tls, STREAM_SEND, o->lead, STREAM_LEAD);
		stream_tls_apply(s->tls, STREAM_SEND, s->slice->data + STREAM_LEAD,
				 o->lead + STREAM_LEAD, lead - STREAM_LEAD);
	}
	bytes = s->slice->data + lead;
	if (len > 0 && o->data == NULL &&
	    pread(o->fd, bytes, len, (off_t)(o->offset + from)) != (ssize_t)len)
		return ERR_CORRUPT;
	stream_tls_apply(s->tls, STREAM_SEND, bytes, o->data != NULL ? o->data + from : bytes,
			 len);
	o->sent += lead + len;
	s->slice->len = lead + len;
	s->slice_sent = 0;
	if (from + len == o->len) {
		stream_tls_tag(s->tls, bytes + len);
		s->slice->len += STREAM_TAG;
	}
	return 0;
}

static int send_encrypted(struct wire_stream *s, struct wire_stream_out *o)
{
	ssize_t n =
		s->slice == NULL || s->slice_sent == s->slice->len ? encrypt_slice(s, o) : 0;
	bool last = o->sent == o->lead_len + o->len;

	if (n == 0)
		n = write_bytes(s, s->slice->data + s->slice_sent,
				s->slice->len - s->slice_sent, !last);
	if (n < 0)
		return (int)n;
	s->slice_sent += (size_t)n;
	if (last && s->slice_sent == s->slice->len)
		finish_message(s, o);
	return 0;
}

static int send_queued(struct wire_stream *s)
{
	struct wire_stream_out *o;
	int rc = 0;

	s->blocked = false;
	while (rc == 0 && !s->closed && (o = TAILQ_FIRST(&s->out)) != NULL)
		rc = s->tls != NULL ? send_encrypted(s, o) : send_plaintext(s, o);
	return rc;
}

static uint32_t read_le32(const unsigned char *bytes)
{
	uint32_t n;

	memcpy(&n, bytes, sizeof(n));
	return le32toh(n);
}

static int read_lengths(struct wire_stream *s)
{
	s->head_len = read_le32(s->lead);
	s->payload_len = read_le32(s->lead + sizeof(uint32_t));
	if (s->head_len == 0 || s->head_len > STREAM_HEAD_MAX ||
	    s->payload_len > s->payload_max)
		return ERR_PROTOCOL;
	if (s->tls != NULL)
		stream_tls_begin(s->tls, STREAM_RECEIVE, s->lead, STREAM_LEAD);
	return 0;
}

static void allocate_payload(struct wire_stream *s)
{
	if (s->payload_len == ALIGNED_BYTES)
		s->aligned = buf_get_aligned(s->pool, s->payload_len);
	if (s->aligned != NULL)
		s->aligned->len = s->payload_len;
	s->payload = s->aligned != NULL ? s->aligned->data : xmalloc(s->payload_len);
}

static void deliver(struct wire_stream *s)
{
	struct zmsg msg = {.key = s->side.key,
			   .head = s->lead + STREAM_LEAD,
			   .head_len = s->head_len,
			   .parts = s->payload != NULL};

	if (s->aligned != NULL)
		msg.part[0] = s->aligned;
	else if (s->payload != NULL)
		msg.part[0] = buf_wrap(s->pool, s->payload, s->payload_len, free, s->payload);
	s->aligned = NULL;
	s->payload = NULL;
	s->have = 0;
	s->handler->on_message(s->arg, &msg);
}

/* Accounts for `n` received bytes, and delivers the message once it is complete. */
static int note_received(struct wire_stream *s, size_t n)
{
	size_t head_end, end;
	int rc = 0;

	s->have += n;
	if (s->have < STREAM_LEAD)
		return 0;
	if (s->have == STREAM_LEAD)
		rc = read_lengths(s);
	head_end = STREAM_LEAD + s->head_len;
	if (rc == 0 && s->have == head_end && s->payload_len > 0)
		allocate_payload(s);
	end = head_end + s->payload_len + (s->tls != NULL ? STREAM_TAG : 0);
	if (rc < 0 || s->have < end)
		return rc;
	if (s->tls != NULL && !stream_tls_verify(s->tls, s->tag))
		return ERR_CORRUPT;
	deliver(s);
	return 0;
}

static ssize_t read_and_decrypt(struct wire_stream *s, void *to, size_t len)
{
	ssize_t n = read_bytes(s, to, s->tls != NULL ? MIN(len, SLICE_BYTES) : len);

	if (n > 0 && s->tls != NULL)
		stream_tls_apply(s->tls, STREAM_RECEIVE, to, to, (size_t)n);
	return n;
}

static ssize_t receive_some(struct wire_stream *s)
{
	size_t head_end = STREAM_LEAD + s->head_len, payload_end = head_end + s->payload_len;

	if (s->have < STREAM_LEAD)
		return read_bytes(s, s->lead + s->have, STREAM_LEAD - s->have);
	if (s->have < head_end)
		return read_and_decrypt(s, s->lead + s->have, head_end - s->have);
	if (s->have < payload_end)
		return read_and_decrypt(s, s->payload + (s->have - head_end),
					payload_end - s->have);
	return read_bytes(s, s->tag + (s->have - payload_end),
			  payload_end + STREAM_TAG - s->have);
}

static int receive(struct wire_stream *s)
{
	size_t total = 0;

	while (!s->paused && !s->closed) {
		ssize_t n = receive_some(s);
		int rc = n < 0 ? (int)n : note_received(s, (size_t)n);

		if (rc < 0)
			return rc;
		total += (size_t)n;
		if (total < TURN_BYTES)
			continue;
		deferred_queue(&s->next_step);
		break;
	}
	return 0;
}

static int finish_connecting(struct wire_stream *s)
{
	struct sockaddr_storage peer;
	socklen_t len = sizeof(peer);
	int rc;

	if (s->state == CONNECTING) {
		if (getpeername(s->fd, (struct sockaddr *)&peer, &len) < 0) {
			int failure = 0;

			len = sizeof(failure);
			getsockopt(s->fd, SOL_SOCKET, SO_ERROR, &failure, &len);
			s->blocked = true;
			return failure != 0 ? -failure : -EAGAIN;
		}
		if (s->side.authenticator != NULL || s->side.key.set)
			s->tls = stream_tls_new(s->fd, &s->side);
		s->state = HANDSHAKING;
	}
	rc = s->tls == NULL ? 0 : stream_tls_handshake(s->tls, &s->blocked);
	if (rc < 0)
		return rc;
	s->state = UP;
	s->handler->on_up(s->arg);
	return 0;
}

static void destroy(struct wire_stream *s)
{
	struct wire_stream_out *o;

	deferred_cancel(&s->next_step);
	watch_fini(&s->watch);
	stream_tls_free(s->tls);
	close(s->fd);
	s->state = ENDED;
	while ((o = TAILQ_FIRST(&s->out)) != NULL)
		finish_message(s, o);
	if (s->aligned == NULL)
		free(s->payload);
	buf_unref(s->aligned);
	free(s);
}

static void watch_next(struct wire_stream *s)
{
	watch_want(&s->watch, (s->paused ? 0 : WATCH_READ) | (s->blocked ? WATCH_WRITE : 0));
}

static void step(void *arg)
{
	struct wire_stream *s = arg;
	int rc = 0;

	if (s->state == ENDED)
		return;
	s->busy = true;
	if (s->state != UP)
		rc = finish_connecting(s);
	if (s->state == UP)
		rc = receive(s);
	if (s->state == UP && (rc == 0 || rc == -EAGAIN))
		rc = send_queued(s);
	s->busy = false;
	if (s->closed) {
		destroy(s);
	} else if (rc == 0 || rc == -EAGAIN) {
		watch_next(s);
	} else {
		s->state = ENDED;
		watch_want(&s->watch, 0);
		s->handler->on_end(s->arg, rc);
	}
}

static void on_ready(void *arg, int)
{
	step(arg);
}

static void set_options(int fd)
{
	const struct {
		int level, name, value;
	} options[] = {{IPPROTO_TCP, TCP_NODELAY, 1},
		       {IPPROTO_TCP, TCP_USER_TIMEOUT, TIMEOUT_MS},
		       {SOL_SOCKET, SO_KEEPALIVE, 1},
		       {IPPROTO_TCP, TCP_KEEPIDLE, TIMEOUT_MS / 2000},
		       {IPPROTO_TCP, TCP_KEEPINTVL, TIMEOUT_MS / 4000}};

	/* Errors are ignored, because tests use sockets that lack these options. */
	for (size_t i = 0; i < countof(options); i++)
		(void)setsockopt(fd, options[i].level, options[i].name, &options[i].value,
				 sizeof(options[i].value));
}

struct wire_stream *wire_stream_new(struct loop *l, struct buf_pool *pool, int fd,
				    const struct wire_stream_options *o,
				    const struct wire_stream_handler *h, void *arg)
{
	struct wire_stream *s = xcalloc(1, sizeof(*s));

	s->pool = pool;
	s->handler = h;
	s->arg = arg;
	s->payload_max = o->payload_max;
	s->fd = fd;
	if (o->side != NULL)
		s->side = *o->side;
	TAILQ_INIT(&s->out);
	set_options(fd);
	watch_init(&s->watch, l, fd, on_ready, s);
	deferred_init(&s->next_step, l, step, s);
	deferred_queue(&s->next_step);
	return s;
}

void wire_stream_close(struct wire_stream *s)
{
	if (s == NULL)
		return;
	s->closed = true;
	if (!s->busy)
		destroy(s);
}

bool wire_stream_up(const struct wire_stream *s)
{
	return s->state == UP;
}

void wire_stream_send(struct wire_stream *s, const void *head, size_t head_len,
		      struct wire_stream_out *o)
{
	uint32_t lengths[2] = {htole32((uint32_t)head_len), htole32((uint32_t)o->len)};

	assert(head_len > 0 && head_len <= STREAM_HEAD_MAX && o->len <= UINT32_MAX);
	assert(o->data == NULL || s->tls != NULL);
	o->lead_len = sizeof(lengths) + head_len;
	o->lead = xmalloc(o->lead_len);
	o->sent = 0;
	memcpy(o->lead, lengths, sizeof(lengths));
	memcpy(o->lead + sizeof(lengths), head, head_len);
	TAILQ_INSERT_TAIL(&s->out, o, link);
	/* If the stream is blocked, the watch resumes sending. If it is busy, step() does. */
	if (s->state == UP && !s->busy && !s->blocked)
		deferred_queue(&s->next_step);
}

void wire_stream_pause(struct wire_stream *s, bool paused)
{
	if (s->paused && !paused)
		deferred_queue(&s->next_step);
	s->paused = paused;
	if (!s->busy && s->state != ENDED)
		watch_next(s);
}
