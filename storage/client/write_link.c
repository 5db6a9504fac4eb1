/*
 * Manages the connection to a daemon's write port. Each connection needs a new token, so this
 * file, not ZeroMQ, reconnects.
 */
#include "storage/client/write_link.h"

#include <endian.h>

#include "proto/base/log.h"
#include "storage/client/client_private.h"

#define CONNECT_MS peer_timeout_ms(5000)
constexpr int RECONNECT_MS = 1000;
/* The retry delay after a failed attempt. A firewall may be blocking the port. */
constexpr int FAILED_RETRY_MS = 30000;
/* How long PUTs wait for a new connection, rounded up to a tick. */
constexpr int OPEN_WAIT_MS = 200;

bool write_link_up(const struct node *n)
{
	const struct write_link *l = &n->write_link;

	return l->socket != NULL && l->used && !l->broken;
}

bool write_link_usable(struct node *n)
{
	struct write_link *l = &n->write_link;
	int64_t now = clock_now_ms();

	if (n->self.key.set && l->socket == NULL && !l->wants_offer && now >= l->retry_ms) {
		*l = (struct write_link){.wants_offer = true,
					 .wait_until_ms = now + OPEN_WAIT_MS,
					 .waiting = !l->in_doubt,
					 .in_doubt = true};
		node_ping(n, now);
	}
	return write_link_up(n) || l->waiting;
}

/* Makes the PUTs that use this link, or wait for it, repeat on the bulk link. */
static void fall_back(struct node *n)
{
	n->write_link.waiting = false;
	rpc_fail_write_link(n);
}

/* Daemons send nothing here, and nothing that arrives here is authenticated. */
static void on_message(void *, struct zmsg *msg)
{
	for (unsigned i = 0; i < msg->parts; i++)
		buf_unref(msg->part[i]);
}

static void on_link(void *arg, bool up)
{
	struct node *n = arg;

	n->write_link.used = true;
	if (up) {
		n->write_link.in_doubt = clock_now_ms() > n->write_link.wait_until_ms;
		n->write_link.waiting = false;
		rpc_pump(n);
	} else {
		n->write_link.broken = true;
		fall_back(n);
	}
}

static void back_off(struct node *n, const char *address, const char *why)
{
	n->write_link.retry_ms = clock_now_ms() + FAILED_RETRY_MS;
	log_info("cannot connect to a storage daemon's write port; writing through its bulk "
		 "port instead",
		 "node=%u address=%s why=\"%s\"", n->self.id, address, why);
}

void write_link_connect(struct node *n, const struct wire_write_offer *offer)
{
	static const struct zsock_handler handler = {.on_message = on_message,
						     .on_link = on_link};
	struct zsock_options options = {
		.send_hwm = NODE_HWM, .recv_hwm = 1, .max_frame = 256, .token = offer->token};
	struct write_link *l = &n->write_link;
	char address[ADDRESS_TEXT_MAX];
	struct address at;
	int rc;

	if (!l->wants_offer)
		return;
	if (offer->port == 0 || address_parse(n->self.bulk, &at) < 0) {
		fall_back(n);
		return;
	}
	at.port = offer->port;
	address_text(&at, address);
	l->wants_offer = false;
	l->loopback = offer->loopback && address_is_loopback(at.host);
	l->opened_ms = clock_now_ms();
	rc = zsock_dealer(n->client->loop, n->client->pool, address, &options, &handler, n,
			  &l->socket);
	if (rc < 0)
		back_off(n, address, err_text(rc));
}

void write_link_close(struct node *n)
{
	zsock_close(n->write_link.socket);
	n->write_link = (struct write_link){.in_doubt = n->write_link.in_doubt};
}

void write_link_tick(struct node *n, int64_t now_ms, int64_t paused_ms)
{
	struct write_link *l = &n->write_link;

	l->opened_ms += paused_ms;
	if (!write_link_up(n) && (!l->waiting || now_ms >= l->wait_until_ms))
		fall_back(n);
	if (l->socket == NULL || write_link_up(n) ||
	    (!l->used && now_ms - l->opened_ms <= CONNECT_MS))
		return;
	l->retry_ms = now_ms + RECONNECT_MS;
	if (!l->used)
		back_off(n, zsock_endpoint(l->socket), "no response");
	zsock_close(l->socket);
	l->socket = NULL;
}

bool write_link_send(struct node *n, uint64_t ticket, struct buf *const *parts, unsigned count)
{
	uint64_t head = htole64(ticket);
	struct zmsg msg = {.head = &head, .head_len = sizeof(head), .parts = count};

	if (!write_link_up(n))
		return false;
	for (unsigned i = 0; i < count; i++)
		msg.part[i] = buf_ref(parts[i]);
	if (zsock_send(n->write_link.socket, &msg) == 0)
		return true;
	for (unsigned i = 0; i < count; i++)
		buf_unref(parts[i]);
	return false;
}
