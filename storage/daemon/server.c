/*
 * From a message to its handler, and from a handler to the answer.
 *
 * A request is refused here if it is malformed, arrives on the wrong socket, has an old epoch,
 * or comes from somebody who may not ask for that, and if there are too many requests or the
 * daemon serves nobody. Back-pressure: small PUTs arrive without a reservation and are bounded
 * by their senders. When all payload together exceeds the budget by a quarter, the bulk socket
 * is not read until memory is free. A timer checks that, and not a claim in the pool's queue:
 * claims there may wait for messages from this very socket.
 */
#include "storage/daemon/server.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "proto/wire/frame.h"
#include "storage/daemon/keyring.h"
#include "storage/daemon/write_port.h"

constexpr int RESUME_CHECK_MS = 5;

enum socket_kind { CONTROL = 1, BULK = 2 };

/* Who may ask for it, where clients have keys. */
enum { GATEWAYS = 1 << PEER_GATEWAY, DAEMONS = 1 << PEER_DAEMON, KEEPERS = 1 << PEER_KEEPER };
#define WRITERS (GATEWAYS | KEEPERS) /* keepers write the blobs that they warm */
#define ALL	(GATEWAYS | DAEMONS | KEEPERS)

static const struct operation {
	void (*handle)(struct job *);
	enum socket_kind socket;
	bool writes; /* creates or deletes copies: refused with an old epoch */
	bool orders; /* sent by keepers only: the daemon believes its epoch */
	unsigned who;
	enum metric requests;
	enum metric failures;
} operations[WIRE_OP_END] = {
	[WIRE_PING] = {on_ping, CONTROL, false, false, ALL, M_STORAGE_PING,
		       M_STORAGE_PING_FAILED},
	[WIRE_RESERVE] = {on_reserve, CONTROL, true, false, WRITERS, M_STORAGE_RESERVE,
			  M_STORAGE_RESERVE_FAILED},
	[WIRE_RELEASE] = {on_release, CONTROL, false, false, WRITERS, M_STORAGE_RELEASE,
			  M_STORAGE_RELEASE_FAILED},
	[WIRE_PUT] = {on_put, BULK, true, false, WRITERS, M_STORAGE_PUT, M_STORAGE_PUT_FAILED},
	[WIRE_GET] = {on_get, BULK, false, false, ALL, M_STORAGE_GET, M_STORAGE_GET_FAILED},
	[WIRE_DEL] = {on_del, CONTROL, true, true, KEEPERS, M_STORAGE_DEL,
		      M_STORAGE_DEL_FAILED},
	[WIRE_LIST] = {on_list, CONTROL, false, true, KEEPERS, M_STORAGE_LIST,
		       M_STORAGE_LIST_FAILED},
	[WIRE_PULL] = {on_pull, CONTROL, true, true, KEEPERS, M_STORAGE_PULL,
		       M_STORAGE_PULL_FAILED},
	[WIRE_VERIFY] = {on_verify, CONTROL, false, false, GATEWAYS | KEEPERS, M_STORAGE_VERIFY,
			 M_STORAGE_VERIFY_FAILED},
};

void server_begin_life(struct server *s)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	s->incarnation = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

bool server_serves(const struct server *s)
{
	return s->cluster_uuid[0] != '\0' && !s->wrong_cluster && !s->draining;
}

unsigned server_state(const struct server *s)
{
	unsigned state = server_serves(s) ? WIRE_READY : 0;

	if (s->stats.full)
		state |= WIRE_FULL;
	if (s->stats.reserve_missing)
		state |= WIRE_NO_RESERVE;
	if (chunkstore_poisoned(s->store) || s->health.unwritable)
		state |= WIRE_POISONED;
	return state;
}

uint64_t server_capacity(const struct server *s)
{
	return s->stats.live_bytes + s->stats.dead_bytes + s->stats.available_bytes + 1;
}

struct chunk_key job_key(const struct wire_pair *pair)
{
	struct chunk_key key;

	memcpy(key.digest, pair->digest, sizeof(key.digest));
	key.gen = pair->gen;
	return key;
}

bool job_expired(const struct job *j)
{
	return clock_now_ms() >= j->deadline_ms;
}

void job_release_parts(struct job *j)
{
	while (j->parts > 0)
		buf_unref(j->part[--j->parts]);
}

void job_drop(struct job *j)
{
	job_release_parts(j);
	fence_write_end(&j->server->fence, &j->write);
	j->server->jobs--;
	arena_free(j->arena);
	free(j);
}

static void note_end(struct job *j, int status)
{
	int64_t us = clock_now_us() - j->arrived_us;
	char hex[2 * 8 + 1] = "";

	if (status < 0)
		metric_inc(operations[j->req.op].failures);
	if (j->req.op == WIRE_PUT)
		metric_observe_us(M_STORAGE_PUT_TIME, us);
	else if (j->req.op == WIRE_GET)
		metric_observe_us(M_STORAGE_GET_TIME, us);
	if ((j->req.op == WIRE_PUT || j->req.op == WIRE_GET) && j->req.rq[0] != '\0')
		client_latency_add(&j->server->client_latency, us, clock_now_ms());
	if (!log_enabled(LOG_DEBUG) || j->req.op == WIRE_PING)
		return;
	for (unsigned i = 0; i < 8; i++)
		snprintf(hex + (size_t)2 * i, 3, "%02x", j->req.put.pair.digest[i]);
	log_debug("request", "rq=%s op=%s digest=%s status=\"%s\" us=%lld", j->req.rq,
		  wire_op_name(j->req.op), hex, err_text(status), (long long)us);
}

static bool send_reply(struct job *j, struct wire_reply *reply, struct buf *part)
{
	struct zsock *sock = j->bulk ? j->server->bulk : j->server->control;
	struct zmsg msg = {.peer = j->peer, .parts = part != NULL};
	int rc;

	reply->op = j->req.op;
	reply->id = j->req.id;
	reply->epoch = j->server->epoch;
	msg.head = frame_encode_reply(j->arena, reply, &msg.head_len);
	msg.part[0] = part;
	rc = sock == NULL ? ERR_PEER_GONE : zsock_send(sock, &msg);
	if (rc < 0) {
		metric_inc(M_STORAGE_DROPPED);
		log_debug("reply dropped", "rq=%s op=%s err=\"%s\"", j->req.rq,
			  wire_op_name(j->req.op), err_text(rc));
		buf_unref(part);
	}
	return rc == 0;
}

bool job_interim_reply(struct job *j, struct wire_reply *reply)
{
	return send_reply(j, reply, NULL);
}

void job_reply(struct job *j, struct wire_reply *reply, struct buf *part)
{
	note_end(j, reply->status);
	send_reply(j, reply, part);
	job_drop(j);
}

void job_status(struct job *j, int status, const char *text)
{
	struct wire_reply reply = {.status = status};

	snprintf(reply.text, sizeof(reply.text), "%s", text);
	job_reply(j, &reply, NULL);
}

static void on_resume_check(void *arg)
{
	struct server *s = arg;

	if (buf_used(s->pool) <= buf_budget(s->pool) + buf_budget(s->pool) / 8) {
		zsock_resume(s->bulk);
		write_port_pause(s->write_port, false);
	} else {
		timer_start(&s->resume_check, RESUME_CHECK_MS);
	}
}

static void pause_if_over_budget(struct server *s)
{
	if (timer_running(&s->resume_check) || s->bulk == NULL ||
	    buf_used(s->pool) <= buf_budget(s->pool) + buf_budget(s->pool) / 4)
		return;
	zsock_pause(s->bulk);
	write_port_pause(s->write_port, true);
	timer_start(&s->resume_check, RESUME_CHECK_MS);
	metric_inc(M_STORAGE_PAUSED);
}

/* NULL, or why the request is refused; *status is the code of the answer. */
static const char *refusal(struct server *s, const struct job *j, int *status)
{
	const struct operation *o = &operations[j->req.op];

	if (s->keyring != NULL && !(o->who & 1u << keyring_kind(s->keyring, &j->key))) {
		*status = ERR_DENIED;
		return "the sender's key is not authorized for this operation";
	}
	*status = ERR_UNAVAILABLE;
	if (j->req.op == WIRE_PING)
		return NULL;
	if (s->jobs > SERVER_JOBS_MAX)
		return "too busy";
	if (!server_serves(s))
		return "the daemon is stopping, or has not joined this cluster";
	/* A keeper must not rely on replicas that cannot be read. */
	if (j->req.op == WIRE_LIST && s->health.unreadable)
		return "the disk is failing";
	if (o->writes && j->req.epoch < s->epoch) {
		*status = ERR_STALE_EPOCH;
		return "the sender's cluster map is out of date";
	}
	return NULL;
}

static void dispatch(struct job *j, enum socket_kind kind)
{
	struct server *s = j->server;
	const struct operation *o = &operations[j->req.op];
	bool detached = j->req.op == WIRE_PUT && wire_put_uses_write_port(&j->req.put);
	const char *why;
	int status;

	if (o->handle == NULL || (detached ? CONTROL : o->socket) != kind) {
		log_warn("request received on the wrong socket", "op=%s",
			 wire_op_name(j->req.op));
		job_drop(j);
		return;
	}
	metric_inc(o->requests);
	why = refusal(s, j, &status);
	if (why != NULL) {
		/* The chunk is not stored, so release its reservation at once. */
		if (j->req.op == WIRE_PUT && j->req.put.ticket != 0 && status != ERR_DENIED)
			reservation_release(s->reservations, j->req.put.ticket);
		job_status(j, status, why);
		return;
	}
	/* One wrong number from a writer would stop all writes until a restart. */
	if (o->orders)
		server_note_epoch(s, j->req.epoch);
	o->handle(j);
}

static void take_parts(struct job *j, const struct zmsg *msg)
{
	j->arrived_us = clock_now_us();
	for (; j->parts < msg->parts; j->parts++)
		j->part[j->parts] = msg->part[j->parts];
}

/* The sender's key may have been revoked, or the epoch raised, since the request arrived. */
void job_resume(struct job *j, struct zmsg *msg)
{
	struct server *s = j->server;
	int status;
	const char *why = refusal(s, j, &status);

	take_parts(j, msg);
	if (why != NULL)
		job_status(j, status, why);
	else
		job_store_chunk(j, &j->req.put);
	pause_if_over_budget(s);
}

static void receive(struct server *s, enum socket_kind kind, struct zmsg *msg)
{
	struct job *j = xcalloc(1, sizeof(*j));
	char rq[LOG_RQ_MAX]; /* the job may be freed before dispatch() returns */
	int rc;

	j->server = s;
	j->bulk = kind == BULK;
	j->peer = msg->peer;
	j->key = msg->key;
	j->arena = arena_new();
	take_parts(j, msg);
	s->jobs++;
	rc = frame_decode_request(j->arena, msg->head, msg->head_len, &j->req);
	if (rc < 0) {
		log_warn("request dropped", "bytes=%zu err=\"%s\"", msg->head_len,
			 err_text(rc));
		metric_inc(M_STORAGE_BAD_MESSAGES);
		job_drop(j);
		return;
	}
	j->deadline_ms = clock_now_ms() + j->req.deadline_ms;
	memcpy(rq, j->req.rq, sizeof(rq));
	log_set_rq(rq);
	dispatch(j, kind);
	log_set_rq("");
}

static void on_control(void *arg, struct zmsg *msg)
{
	struct server *s = arg;

	receive(s, CONTROL, msg);
}

static void on_bulk(void *arg, struct zmsg *msg)
{
	struct server *s = arg;

	receive(s, BULK, msg);
	pause_if_over_budget(s);
}

static void print_address(char out[WIRE_ADDRESS_MAX], const char *host, int port)
{
	snprintf(out, WIRE_ADDRESS_MAX, strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host,
		 port);
}

static int port_of(const char *address)
{
	return (int)strtol(strrchr(address, ':') + 1, NULL, 10);
}

/* Port 0 means any port: the address for clients has the port that was bound. */
static int open_socket(struct server *s, int port, void (*fn)(void *, struct zmsg *),
		       struct zsock **out, char address[WIRE_ADDRESS_MAX])
{
	struct zsock_options options = {
		.send_hwm = SERVER_HWM,
		.recv_hwm = SERVER_HWM,
		.max_frame = WIRE_INLINE_MAX,
		.keyed = s->keyring != NULL,
		.no_heartbeats = out == &s->control,
	};
	struct zsock_handler handler = {.on_message = fn};
	const char *told = settings()->storage_advertise;
	char bound[WIRE_ADDRESS_MAX];
	int rc;

	print_address(bound, settings()->storage_bind, port);
	rc = zsock_router(s->loop, s->pool, bound, &options, &handler, s, out);
	if (rc < 0)
		return rc;
	print_address(address, *told != '\0' ? told : settings()->storage_bind,
		      zsock_port(*out));
	return 0;
}

/* Those that are closed. */
static int open_sockets(struct server *s, int control_port, int bulk_port)
{
	int rc = 0;

	if (s->control == NULL)
		rc = open_socket(s, control_port, on_control, &s->control, s->control_address);
	if (rc == 0 && s->bulk == NULL)
		rc = open_socket(s, bulk_port, on_bulk, &s->bulk, s->bulk_address);
	return rc;
}

int server_open(struct server *s)
{
	int control = (int)settings()->storage_port, bulk = (int)settings()->storage_bulk_port;
	char wanted[WIRE_ADDRESS_MAX];
	int rc;

	timer_init(&s->resume_check, s->loop, on_resume_check, s);
	rc = open_sockets(s, control, bulk);
	if (rc < 0) {
		print_address(wanted, settings()->storage_bind,
			      s->control == NULL ? control : bulk);
		log_error("cannot listen", "address=%s err=\"%s\"", wanted, err_text(rc));
	}
	return rc;
}

int server_reopen(struct server *s)
{
	if (s->control != NULL && s->bulk != NULL) {
		timer_stop(&s->resume_check);
		write_port_pause(s->write_port, false);
		zsock_close(s->control);
		zsock_close(s->bulk);
		s->control = s->bulk = NULL;
	}
	return open_sockets(s, port_of(s->control_address), port_of(s->bulk_address));
}

void server_drain(struct server *s)
{
	s->draining = true;
	write_port_drain(s->write_port);
}

void server_close(struct server *s)
{
	timer_fini(&s->resume_check);
	zsock_close(s->control);
	zsock_close(s->bulk);
}
