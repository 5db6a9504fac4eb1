/*
 * Finds a storage daemon that has left its registered address.
 *
 * Daemons register their addresses in the database, which they cannot do while the primary is
 * down. If gateway.storage_domain is set, the client therefore also looks an unreachable daemon
 * up in DNS. Either source can be outdated, so the client tries both in turn. The daemon's key
 * and disk UUID identify it at any address.
 *
 * Each node has at most one lookup in progress, on its own thread, so a slow one delays no
 * other node.
 */
#include <string.h>

#include "proto/base/log.h"
#include "storage/client/client_private.h"

constexpr int DNS_NAME_MAX = 256;

void locator_init(struct node *n)
{
	n->locator = (struct locator){.registered = n->self,
				      .next_ms = clock_now_ms() + NODE_SILENCE_MS};
}

void locator_fini(struct node *n)
{
	resolve_cancel(n->locator.lookup);
}

static void on_resolved(void *arg, const struct resolved *result)
{
	struct node *n = arg;
	struct locator *l = &n->locator;
	bool ipv6 = l->registered.control[0] == '[';

	l->lookup = NULL;
	for (unsigned i = 0; i < result->count; i++) {
		/* A dual-stack host has two addresses, and the daemon listens on one. */
		if ((strchr(result->numeric[i], ':') != NULL) != ipv6)
			continue;
		if (n->client->fallback && strcmp(l->found, result->numeric[i]) != 0)
			l->next_ms = 0; /* the database cannot have a newer address */
		memcpy(l->found, result->numeric[i], sizeof(l->found));
		return;
	}
}

static void start_lookup(struct node *n)
{
	char name[NODE_NAME_MAX + DNS_NAME_MAX];

	snprintf(name, sizeof(name), "%s.%s", n->self.name, settings()->gateway_storage_domain);
	n->locator.lookup =
		resolve_begin(n->client->loop, &(const char *){name}, 1, on_resolved, n);
	n->locator.started = true;
}

/* Keeps the port. Changes nothing if the result would be unusable, as it is for an empty or
 * link-local host. */
static void replace_host(char endpoint[NODE_ADDRESS_MAX], const char host[ADDRESS_HOST_MAX])
{
	char text[ADDRESS_TEXT_MAX];
	struct address address;

	if (address_parse(endpoint, &address) < 0)
		return;
	memcpy(address.host, host, sizeof(address.host));
	if (address_parse(address_text(&address, text), &address) == 0 &&
	    strlen(text) < NODE_ADDRESS_MAX)
		memcpy(endpoint, text, strlen(text) + 1);
}

bool locator_tick(struct node *n, int64_t now_ms)
{
	struct locator *l = &n->locator;
	struct cluster_node next;

	if (settings()->gateway_storage_domain[0] == '\0')
		return false;
	/* A new gateway accepts pulls as soon as it has reached some daemons. */
	if (!n->up && !l->started && n->client->fallback)
		start_lookup(n);
	if (!n->up && now_ms < l->next_ms)
		return false;
	l->next_ms = now_ms + NODE_SILENCE_MS;
	if (n->up)
		return false;
	if (l->lookup == NULL)
		start_lookup(n);
	next = l->registered;
	replace_host(next.control, l->found);
	replace_host(next.bulk, l->found);
	if (strcmp(next.control, n->self.control) == 0)
		next = l->registered;
	if (strcmp(next.control, n->self.control) == 0)
		return false;
	log_debug("trying another address of a storage daemon", "node=%u address=%s", next.id,
		  next.control);
	n->self = next;
	return true;
}
