/* Connects to a local daemon, requests the locations of replicas, and reports the bytes read.
 */
#include "storage/client/local_link.h"

#include <string.h>
#include <unistd.h>

#include "storage/client/client_private.h"

constexpr int RETRY_MS = 5000;

void local_link_close(struct local_link *k)
{
	int fd = k->watch.fd;

	if (fd < 0)
		return;
	watch_fini(&k->watch);
	k->watch.fd = -1;
	close(fd);
	k->retry_ms = clock_now_ms() + RETRY_MS;
	local_close(&k->files);
}

static void on_readable(void *arg, int)
{
	struct local_link *k = arg;
	struct local_response a;
	int fd, rc;

	while ((rc = local_receive(k->watch.fd, &a, sizeof(a), &fd)) == 0)
		local_respond(&k->files, &a, fd);
	if (rc != -EAGAIN)
		local_link_close(k);
}

bool local_link_up(struct local_link *k)
{
	int64_t now = clock_now_ms();
	int fd;

	if (k->watch.fd >= 0)
		return true;
	if (now < k->retry_ms)
		return false;
	fd = local_connect(k->uuid);
	if (fd < 0) {
		k->retry_ms = now + RETRY_MS;
		return false;
	}
	watch_init(&k->watch, k->files.client->loop, fd, on_readable, k);
	watch_want(&k->watch, WATCH_READ);
	return true;
}

/* Every request also reports the reads since the previous one. */
static bool send_request(struct local *l, struct local_request *q)
{
	struct local_link *k = (struct local_link *)l;

	q->reads = l->reads;
	q->bytes = l->bytes;
	if (!local_link_up(k) || local_send(k->watch.fd, q, sizeof(*q), -1) < 0)
		return false;
	node_mark_used((struct node *)((char *)k - offsetof(struct node, local)));
	l->reads = l->bytes = 0;
	return true;
}

void local_link_init(struct node *n)
{
	static const struct local_source source = {.locate = send_request};

	local_init(&n->local.files, n->client, &source);
	n->local.uuid = n->self.uuid;
	n->local.watch.fd = -1;
}

void local_link_tick(struct local_link *k, int64_t now_ms)
{
	struct local_request report;

	if (k->watch.fd < 0)
		return;
	memset(&report, 0, sizeof(report));
	if (local_expire(&k->files, now_ms) ||
	    (k->files.reads > 0 && !send_request(&k->files, &report)))
		local_link_close(k);
}
