/*
 * The address guard keeps URLs that users supply from reaching private networks (server-side
 * request forgery). A direct connection is checked by the address that it is opened to, so DNS
 * rebinding cannot bypass the check. A proxy resolves names itself, so there the guard can only
 * check what the name resolves to on this machine.
 */
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/async/resolve.h"
#include "proto/outgoing/outgoing_private.h"

/* Loopback, private and link-local networks, cloud metadata services (169.254.0.0/16,
 * 168.63.129.16), IPv6 forms of IPv4 addresses, and multicast. */
#define PRIVATE_NETWORKS                                                               \
	"0.0.0.0/8, 10.0.0.0/8, 100.64.0.0/10, 127.0.0.0/8, 169.254.0.0/16, "          \
	"168.63.129.16, 172.16.0.0/12, 192.0.0.0/24, 192.168.0.0/16, 198.18.0.0/15, "  \
	"224.0.0.0/3, ::/96, ::ffff:0:0/96, 64:ff9b::/96, 64:ff9b:1::/48, 2002::/16, " \
	"fc00::/7, fe80::/10, fec0::/10, ff00::/8"

/* Behind a proxy, DNS often does not respond for outside names. Requests must not all wait. */
constexpr int LOOKUP_MS = 2000;
constexpr int PASSED_MS = 60000;

int guard_init(struct guard *g, const char *networks, const char *own)
{
	if (cidr_list_parse(networks, &g->allowed) < 0 ||
	    cidr_list_parse(PRIVATE_NETWORKS, &g->private) < 0)
		return ERR_SYNTAX;
	g->own = own != NULL ? xstrdup(own) : NULL;
	g->disabled = strcmp(networks, OUTGOING_ANY_NETWORK) == 0;
	return 0;
}

/* Formats an IP address without its zone. Returns false for other address families. */
static bool format_address(const struct sockaddr *address, char text[static ADDRESS_HOST_MAX])
{
	char host[NI_MAXHOST];

	if (address == NULL ||
	    (address->sa_family != AF_INET && address->sa_family != AF_INET6) ||
	    getnameinfo(address,
			address->sa_family == AF_INET ? sizeof(struct sockaddr_in)
						      : sizeof(struct sockaddr_in6),
			host, sizeof(host), NULL, 0, NI_NUMERICHOST) != 0)
		return false;
	snprintf(text, ADDRESS_HOST_MAX, "%.*s", (int)strcspn(host, "%"), host);
	return true;
}

/* Returns true if the interfaces cannot be listed. */
static bool is_local_address(const char *address)
{
	char text[ADDRESS_HOST_MAX];
	struct ifaddrs *all;
	bool found = false;

	if (getifaddrs(&all) < 0)
		return true;
	for (const struct ifaddrs *i = all; i != NULL && !found; i = i->ifa_next)
		found = format_address(i->ifa_addr, text) && strcmp(text, address) == 0;
	freeifaddrs(all);
	return found;
}

bool guard_allows(const struct guard *g, const char *address)
{
	if (cidr_list_has(&g->allowed, address))
		return true;
	return !g->networks_only && !cidr_list_has(&g->private, address) &&
	       (g->own == NULL ||
		!(address_listed(g->own, address) || is_local_address(address)));
}

static int check_address(struct transfer *t, const char *address)
{
	char text[ADDRESS_HOST_MAX];

	snprintf(text, sizeof(text), "%.*s", (int)strcspn(address, "%"), address);
	if (guard_allows(&t->pool->guard, text))
		return 0;
	memcpy(t->refused, text, sizeof(text));
	return ERR_DENIED;
}

curl_socket_t guard_open_socket(void *transfer, curlsocktype, struct curl_sockaddr *to)
{
	struct transfer *t = transfer;
	char address[ADDRESS_HOST_MAX];

	if (!format_address(&to->addr, address) || check_address(t, address) < 0)
		return CURL_SOCKET_BAD;
	t->address_allowed = true;
	return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

/* Recognizes hosts that need no lookup: every spelling of an address, and localhost. */
static bool literal_address(const char *host, char address[static ADDRESS_HOST_MAX])
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST};
	const char *label = strrchr(host, '.');
	struct addrinfo *found;
	bool valid;

	if (strcmp(label != NULL ? label + 1 : host, "localhost") == 0)
		host = "127.0.0.1";
	if (getaddrinfo(host, NULL, &hints, &found) != 0)
		return false;
	valid = format_address(found->ai_addr, address);
	freeaddrinfo(found);
	return valid;
}

struct lookup {
	struct transfer *transfer;
	struct waiter waiter;
	bool found;
};

static void on_resolved(void *arg, const struct resolved *found)
{
	struct lookup *l = arg;
	int rc = 0;

	for (unsigned i = 0; i < found->count && rc == 0 && l->transfer->pool != NULL; i++)
		rc = check_address(l->transfer, found->numeric[i]);
	l->found = found->count > 0;
	waiter_done(&l->waiter, rc);
}

int await_guard_host(struct transfer *t, const char *host, int64_t timeout_ms)
{
	struct guard *g = &t->pool->guard;
	struct lookup l = {.transfer = t};
	char address[ADDRESS_HOST_MAX];
	struct resolve *resolve;
	unsigned slot;
	int rc;

	if (g->disabled)
		return 0;
	if (literal_address(host, address))
		return check_address(t, address);
	for (slot = 0; slot < GUARD_HOSTS_MAX; slot++)
		if (strcmp(g->passed[slot].name, host) == 0 &&
		    g->passed[slot].expires_ms > clock_now_ms())
			return 0;
	waiter_init(&l.waiter);
	resolve = resolve_begin(t->pool->outgoing->loop, &host, 1, on_resolved, &l);
	if (resolve == NULL)
		return transfer_fail(t, OUTGOING_UNREACHABLE, "cannot start a DNS lookup");
	if (!g->networks_only && timeout_ms > LOOKUP_MS) /* it can proceed without a result */
		timeout_ms = LOOKUP_MS;
	rc = task_wait(&l.waiter, "DNS", timeout_ms);
	if (!l.waiter.done)
		resolve_cancel(resolve);
	if (t->pool == NULL) /* by outgoing_free() */
		return -ECANCELED;
	if (rc < 0 && rc != -ETIMEDOUT)
		return rc;
	if (g->networks_only && !l.found) {
		snprintf(t->refused, sizeof(t->refused), "%s", host);
		return ERR_DENIED;
	}
	slot = g->next_passed++ % GUARD_HOSTS_MAX;
	snprintf(g->passed[slot].name, sizeof(g->passed[slot].name), "%s", host);
	g->passed[slot].expires_ms = clock_now_ms() + PASSED_MS;
	return 0;
}
