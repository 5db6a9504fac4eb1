/*
 * Periodically resolves a list of host names. A name that fails to resolve keeps its last
 * addresses.
 */
#include "proto/async/endpoints.h"

#include <stdlib.h>
#include <string.h>

#include "proto/async/resolve.h"
#include "proto/base/log.h"

constexpr int RESOLVE_MS = 30000;
constexpr int RESOLVE_SOON_MS = 2000;

struct endpoint {
	char *name; /* NULL: the address is numeric */
	uint16_t port;
	struct resolved found;
	bool missing; /* the last lookup failed */
};

struct endpoints {
	struct loop *loop;
	void (*on_found)(void *arg, const struct address *address, unsigned count);
	void *arg;
	unsigned count;
	struct endpoint endpoint[RESOLVE_NAMES_MAX];
	struct resolve *lookup; /* in progress, or NULL */
	struct timer timer;
	int64_t due_ms; /* when the timer fires */
};

static bool contains_address(const struct address *address, unsigned count,
			     const struct address *wanted)
{
	for (unsigned i = 0; i < count; i++)
		if (address[i].port == wanted->port &&
		    strcmp(address[i].host, wanted->host) == 0)
			return true;
	return false;
}

static void report_addresses(struct endpoints *n)
{
	struct address address[ENDPOINTS_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < n->count; i++)
		for (unsigned k = 0; k < n->endpoint[i].found.count && count < ENDPOINTS_MAX;
		     k++) {
			struct address a = {.port = n->endpoint[i].port};

			memcpy(a.host, n->endpoint[i].found.numeric[k], sizeof(a.host));
			if (!contains_address(address, count, &a))
				address[count++] = a;
		}
	n->on_found(n->arg, address, count);
}

static void schedule_lookup(struct endpoints *n, int64_t ms)
{
	n->due_ms = clock_now_ms() + ms;
	timer_start(&n->timer, ms);
}

static void on_resolved(void *arg, const struct resolved *found)
{
	struct endpoints *n = arg;

	n->lookup = NULL;
	schedule_lookup(n, RESOLVE_MS);
	for (unsigned i = 0; i < n->count; i++) {
		struct endpoint *p = &n->endpoint[i];
		bool missing = p->name != NULL && found[i].count == 0;

		if (found[i].count > 0)
			p->found = found[i];
		if (missing && !p->missing)
			log_warn("cannot resolve a host name; will retry", "name=%s", p->name);
		p->missing = missing;
	}
	report_addresses(n);
}

static void on_timer(void *arg)
{
	struct endpoints *n = arg;
	const char *name[RESOLVE_NAMES_MAX];
	bool any = false;

	for (unsigned i = 0; i < n->count; i++) {
		name[i] = n->endpoint[i].name;
		any = any || name[i] != NULL;
	}
	if (!any)
		return;
	n->lookup = resolve_begin(n->loop, name, n->count, on_resolved, n);
	if (n->lookup == NULL)
		schedule_lookup(n, RESOLVE_SOON_MS);
}

void endpoints_resolve_soon(struct endpoints *n)
{
	if (timer_running(&n->timer) && n->due_ms > clock_now_ms() + RESOLVE_SOON_MS)
		schedule_lookup(n, RESOLVE_SOON_MS);
}

static void add_endpoint(struct endpoints *n, const char *text)
{
	struct endpoint *p = &n->endpoint[n->count++];
	struct address address;

	if (address_parse(text, &address) == 0) {
		p->port = address.port;
		p->found.count = 1;
		memcpy(p->found.numeric[0], address.host, sizeof(address.host));
	} else {
		p->name = xstrdup(text);
		if (address_parse_name(p->name, &p->port) < 0)
			fatal("%s was not checked", text);
		*strrchr(p->name, ':') = '\0';
	}
}

struct endpoints *endpoints_new(struct loop *l, const char *list,
				void (*on_found)(void *arg, const struct address *address,
						 unsigned count),
				void *arg)
{
	struct endpoints *n = xcalloc(1, sizeof(*n));
	char *words = xstrdup(list);
	char *save = NULL;

	n->loop = l;
	n->on_found = on_found;
	n->arg = arg;
	timer_init(&n->timer, l, on_timer, n);
	for (char *word = strtok_r(words, ",", &save); word != NULL;
	     word = strtok_r(NULL, ",", &save)) {
		assert(n->count < RESOLVE_NAMES_MAX);
		add_endpoint(n, word);
	}
	free(words);
	report_addresses(n);
	on_timer(n);
	return n;
}

void endpoints_free(struct endpoints *n)
{
	if (n == NULL)
		return;
	resolve_cancel(n->lookup);
	timer_fini(&n->timer);
	for (unsigned i = 0; i < n->count; i++)
		free(n->endpoint[i].name);
	free(n);
}
