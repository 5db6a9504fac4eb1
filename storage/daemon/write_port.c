/*
 * Authenticates connections to the write port, and matches payloads with waiting PUTs.
 *
 * ZeroMQ buffers a multipart message of any length before the daemon sees it, so a client must
 * be rejected during the handshake. It presents a token that it received over CURVE. The token
 * is visible on the network, and is therefore valid only once.
 */
#include "storage/daemon/write_port.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include <openssl/crypto.h>
#include <openssl/rand.h>

#include "proto/async/zkeys.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/daemon/keyring.h"

constexpr int TOKENS = 1024; /* a new token replaces the oldest one */
constexpr int SWEEP_MS = 1000;

struct token {
	unsigned char bytes[PEER_TOKEN_BYTES];
	struct peer_key owner; /* unset: used, or not issued yet */
};

struct write_port {
	struct server *server;
	struct zsock *socket;
	uint16_t port;
	struct token tokens[TOKENS];
	unsigned issued;
	TAILQ_HEAD(, job) waiting;
	struct timer sweep_timer; /* runs while a job is waiting */
};

static bool may_write(const struct write_port *p, const struct peer_key *key)
{
	enum peer_kind kind = keyring_kind(p->server->keyring, key);

	return kind == PEER_GATEWAY || kind == PEER_KEEPER;
}

void write_port_offer(struct write_port *p, const struct peer_key *key,
		      struct wire_write_offer *out)
{
	struct token *t;

	if (p == NULL || !may_write(p, key))
		return;
	t = &p->tokens[p->issued++ % TOKENS];
	if (RAND_bytes(t->bytes, sizeof(t->bytes)) != 1)
		fatal("cannot generate random bytes");
	t->owner = *key;
	out->port = p->port;
	out->loopback = settings()->storage_local_reads &&
			address_is_loopback(settings()->storage_bind);
	memcpy(out->token, t->bytes, sizeof(t->bytes));
}

static bool redeem_token(void *arg, const unsigned char *token, struct peer_key *owner)
{
	struct write_port *p = arg;

	for (struct token *t = p->tokens; t < p->tokens + TOKENS; t++) {
		if (!t->owner.set || CRYPTO_memcmp(t->bytes, token, sizeof(t->bytes)) != 0)
			continue;
		*owner = t->owner;
		t->owner.set = false;
		return may_write(p, owner);
	}
	return false;
}

static struct job *find_job(const struct write_port *p, uint64_t ticket)
{
	struct job *j;

	TAILQ_FOREACH(j, &p->waiting, waiting)
		if (j->req.put.ticket == ticket)
			break;
	return j;
}

/* Also releases the job's reservation. A payload that has arrived is charged separately. */
static void stop_waiting(struct write_port *p, struct job *j)
{
	TAILQ_REMOVE(&p->waiting, j, waiting);
	reservation_release(p->server->reservations, j->req.put.ticket);
}

static void on_payload(void *arg, struct zmsg *msg)
{
	struct write_port *p = arg;
	struct job *j = NULL;
	uint64_t ticket;

	if (msg->head_len == sizeof(ticket)) {
		memcpy(&ticket, msg->head, sizeof(ticket));
		j = find_job(p, le64toh(ticket));
	} else {
		metric_inc(M_STORAGE_BAD_MESSAGES);
	}
	if (j == NULL || !peer_key_same(&j->key, &msg->key)) {
		for (unsigned i = 0; i < msg->parts; i++)
			buf_unref(msg->part[i]);
		return;
	}
	stop_waiting(p, j);
	job_resume(j, msg);
}

static void on_sweep_timer(void *arg)
{
	struct write_port *p = arg;
	struct job *j, *next;

	for (j = TAILQ_FIRST(&p->waiting); j != NULL; j = next) {
		next = TAILQ_NEXT(j, waiting);
		if (!job_expired(j))
			continue;
		stop_waiting(p, j);
		job_drop(j);
	}
	if (!TAILQ_EMPTY(&p->waiting))
		timer_start(&p->sweep_timer, SWEEP_MS);
}

void write_port_await(struct write_port *p, struct job *j)
{
	TAILQ_INSERT_TAIL(&p->waiting, j, waiting);
	if (!timer_running(&p->sweep_timer))
		timer_start(&p->sweep_timer, SWEEP_MS);
}

void write_port_cancel(struct write_port *p, uint64_t ticket)
{
	struct job *j = p == NULL ? NULL : find_job(p, ticket);

	if (j == NULL)
		return;
	stop_waiting(p, j);
	job_drop(j);
}

void write_port_drain(struct write_port *p)
{
	struct job *j;

	while (p != NULL && (j = TAILQ_FIRST(&p->waiting)) != NULL) {
		stop_waiting(p, j);
		job_status(j, ERR_UNAVAILABLE, "the daemon is stopping");
	}
}

void write_port_pause(struct write_port *p, bool paused)
{
	if (p != NULL && paused)
		zsock_pause(p->socket);
	else if (p != NULL)
		zsock_resume(p->socket);
}

struct write_port *write_port_open(struct server *s)
{
	static const struct zsock_handler handler = {.on_message = on_payload};
	static const struct zsock_options options = {.send_hwm = 1,
						     .recv_hwm = SERVER_HWM,
						     .max_frame = WIRE_INLINE_MAX,
						     .needs_token = true};
	struct address at = {.port = (uint16_t)settings()->storage_write_port};
	char address[ADDRESS_TEXT_MAX];
	struct write_port *p;
	int rc;

	if (s->keyring == NULL || !settings()->storage_encrypt_once)
		return NULL;
	snprintf(at.host, sizeof(at.host), "%s", settings()->storage_bind);
	address_text(&at, address);
	p = xcalloc(1, sizeof(*p));
	rc = zsock_router(s->loop, s->pool, address, &options, &handler, p, &p->socket);
	if (rc < 0) {
		log_warn(
			"cannot listen on the write port; gateways will write through the bulk "
			"port, which uses more CPU",
			"address=%s err=\"%s\"", address, err_text(rc));
		free(p);
		return NULL;
	}
	p->server = s;
	p->port = zsock_port(p->socket);
	TAILQ_INIT(&p->waiting);
	timer_init(&p->sweep_timer, s->loop, on_sweep_timer, p);
	zkeys_admit_tokens(redeem_token, p);
	return p;
}

void write_port_close(struct write_port *p)
{
	if (p == NULL)
		return;
	zkeys_admit_tokens(NULL, NULL);
	zsock_close(p->socket);
	timer_fini(&p->sweep_timer);
	free(p);
}
