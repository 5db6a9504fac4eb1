/* Parses the server list in database.url and resolves its host names, one lookup at a time. */
#include "metadb/pg/servers.h"

#include <arpa/inet.h>
#include <libpq-fe.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/pg/lineage.h"
#include "proto/async/resolve.h"
#include "proto/base/log.h"

struct host {
	const char *name; /* NULL: libpq's default */
	const char *port; /* likewise */
	bool looked_up;	  /* the name must be resolved */
	bool avoided;
	struct resolved found;
	char label[PG_SERVER_NAME_MAX];
};

struct pg_servers {
	struct loop *loop;
	PQconninfoOption *option;
	char *names, *addresses, *ports; /* the strings that `host` points into */
	unsigned count;
	struct host host[PG_SERVERS_MAX];
	struct pg_address preferred, rejected;
	struct pg_endpoint endpoint;
	struct resolve *lookup; /* in progress, or NULL */
	TAILQ_HEAD(, pg_lookup) waiting;
};

static void on_resolved(void *arg, const struct resolved *found)
{
	struct pg_servers *s = arg;
	struct pg_lookup *w;

	for (unsigned i = 0; i < s->count; i++)
		if (found[i].count > 0)
			s->host[i].found = found[i];
	s->lookup = NULL;
	while ((w = TAILQ_FIRST(&s->waiting)) != NULL) {
		pg_servers_cancel(s, w);
		w->done(w->arg);
	}
}

/* Returns false if no thread could be started. The last known addresses are then used. */
static bool begin_lookup(struct pg_servers *s)
{
	const char *name[PG_SERVERS_MAX];

	for (unsigned i = 0; i < s->count; i++)
		name[i] = s->host[i].looked_up ? s->host[i].name : NULL;
	s->lookup = resolve_begin(s->loop, name, s->count, on_resolved, s);
	return s->lookup != NULL;
}

bool pg_servers_resolve(struct pg_servers *s, struct pg_lookup *w)
{
	bool needed = false;

	for (unsigned i = 0; i < s->count; i++)
		needed = needed || s->host[i].looked_up;
	if (!needed || (s->lookup == NULL && !begin_lookup(s)))
		return true;
	w->waits = true;
	TAILQ_INSERT_TAIL(&s->waiting, w, link);
	return false;
}

void pg_servers_cancel(struct pg_servers *s, struct pg_lookup *w)
{
	if (w->waits)
		TAILQ_REMOVE(&s->waiting, w, link);
	w->waits = false;
}

int pg_servers_count(const struct pg_servers *s)
{
	return (int)s->count;
}

const char *pg_servers_name(const struct pg_servers *s, int server)
{
	return s->host[server].label;
}

static bool same_address(const struct pg_address *a, const struct pg_address *b)
{
	return a->host == b->host && a->port == b->port && strcmp(a->numeric, b->numeric) == 0;
}

static int rank(const struct pg_servers *s, const struct pg_address *a)
{
	return same_address(a, &s->rejected) ? 3
	       : a->avoided		     ? 2
					     : !same_address(a, &s->preferred);
}

unsigned pg_servers_list(const struct pg_servers *s,
			 struct pg_address address[static PG_ADDRESSES_MAX])
{
	unsigned count = 0;

	for (unsigned i = 0; i < s->count; i++) {
		const struct host *h = &s->host[i];

		for (unsigned j = 0; j < h->found.count && count < PG_ADDRESSES_MAX; j++) {
			struct pg_address a = {
				.host = h->name, .port = h->port, .server = (int)i};
			unsigned at = count++;

			memcpy(a.numeric, h->found.numeric[j], sizeof(a.numeric));
			a.avoided = h->avoided || same_address(&a, &s->rejected);
			for (; at > 0 && rank(s, &address[at - 1]) > rank(s, &a); at--)
				address[at] = address[at - 1];
			address[at] = a;
		}
	}
	return count;
}

void pg_servers_prefer(struct pg_servers *s, const struct pg_address *a)
{
	s->preferred = *a;
}

void pg_servers_avoid(struct pg_servers *s, int server, bool avoid)
{
	if (s->host[server].avoided && !avoid && s->rejected.server == server)
		s->rejected = (struct pg_address){};
	s->host[server].avoided = avoid;
}

void pg_servers_reject(struct pg_servers *s, const struct pg_address *a)
{
	s->rejected = *a;
	s->host[a->server].avoided = true;
}

static void print_option(FILE *out, const char *key, const char *value)
{
	if (value == NULL)
		return;
	fprintf(out, "%s='", key);
	for (; *value != '\0'; value++)
		fprintf(out, "%s%c", strchr("'\\", *value) != NULL ? "\\" : "", *value);
	fputs("' ", out);
}

char *pg_servers_url(const struct pg_servers *s, const struct pg_address *a)
{
	const char *key[PG_PARAMS_OF_URL], *value[PG_PARAMS_OF_URL];
	unsigned count = pg_servers_options(s, key, value, PG_PARAMS_OF_URL);
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	if (out == NULL)
		fatal("out of memory");
	for (unsigned i = 0; i < count; i++)
		print_option(out, key[i], value[i]);
	print_option(out, "host", a->host);
	print_option(out, "hostaddr", a->numeric);
	print_option(out, "port", a->port);
	if (fclose(out) != 0)
		fatal("out of memory");
	return text;
}

/* ---- reading the URL ---- */

const char *pg_servers_option(const struct pg_servers *s, const char *key)
{
	for (const PQconninfoOption *o = s->option; o != NULL && o->keyword != NULL; o++)
		if (strcmp(o->keyword, key) == 0)
			return o->val == NULL || *o->val == '\0' ? NULL : o->val;
	return NULL;
}

unsigned pg_servers_options(const struct pg_servers *s, const char **key, const char **value,
			    unsigned max)
{
	unsigned count = 0;

	for (const PQconninfoOption *o = s->option; o != NULL && o->keyword != NULL; o++) {
		if (o->val == NULL || strcmp(o->keyword, "host") == 0 ||
		    strcmp(o->keyword, "hostaddr") == 0 || strcmp(o->keyword, "port") == 0)
			continue;
		assert(count < max);
		key[count] = o->keyword;
		value[count++] = o->val;
	}
	return count;
}

/*
 * Returns the next element of a list, or NULL if it is empty. With `repeat`, the last element
 * is returned indefinitely.
 */
static const char *next_element(char **list, bool repeat)
{
	char *text = *list;
	char *comma = text == NULL ? NULL : strchr(text, ',');

	if (comma != NULL) {
		*comma = '\0';
		*list = comma + 1;
	} else if (!repeat) {
		*list = NULL;
	}
	return text == NULL || *text == '\0' ? NULL : text;
}

static bool is_name(const char *host)
{
	struct in6_addr address;

	return *host != '/' && *host != '@' && inet_pton(AF_INET, host, &address) != 1 &&
	       inet_pton(AF_INET6, host, &address) != 1;
}

static void add_host(struct pg_servers *s, const char *name, const char *address,
		     const char *port)
{
	struct host *h = &s->host[s->count++];
	const char *shown = name ?: address ?: "localhost";

	snprintf(h->label, sizeof(h->label), strchr(shown, ':') != NULL ? "[%s]:%s" : "%s:%s",
		 shown, port ?: "5432");
	h->name = name;
	h->port = port;
	h->looked_up = address == NULL && name != NULL && is_name(name);
	h->found.count = h->looked_up ? 0 : 1;
	if (address != NULL)
		snprintf(h->found.numeric[0], PG_ADDRESS_TEXT, "%s", address);
}

static char *copy(const char *text)
{
	return text == NULL ? NULL : xstrdup(text);
}

static void format_address(struct pg_servers *s)
{
	const char *host = s->names != NULL ? s->names : s->addresses;
	const char *database = pg_servers_option(s, "dbname");
	char *text = xasprintf("%s:%s/%s", host != NULL ? host : "",
			       s->ports != NULL ? s->ports : "5432",
			       database != NULL ? database : "");
	/* With an unescaped @ or /, libpq takes a part of the password for the address. */
	const char *at = strrchr(text, '@'), *shown = at != NULL ? at + 1 : text;

	log_quote(s->endpoint.address, sizeof(s->endpoint.address), shown, strlen(shown));
	free(text);
}

struct pg_endpoint *pg_servers_endpoint(struct pg_servers *s)
{
	return &s->endpoint;
}

struct pg_servers *pg_servers_new(struct loop *l, const char *url)
{
	struct pg_servers *s = xcalloc(1, sizeof(*s));
	char *name, *address, *port;
	bool one_port;

	s->loop = l;
	TAILQ_INIT(&s->waiting);
	s->option = PQconninfoParse(url, NULL);
	name = s->names = copy(pg_servers_option(s, "host"));
	address = s->addresses = copy(pg_servers_option(s, "hostaddr"));
	port = s->ports = copy(pg_servers_option(s, "port"));
	format_address(s);
	one_port = port == NULL || strchr(port, ',') == NULL;
	do {
		const char *its_name = next_element(&name, false);
		const char *its_address = next_element(&address, false);

		add_host(s, its_name, its_address, next_element(&port, one_port));
	} while ((name != NULL || address != NULL) && s->count < PG_SERVERS_MAX);
	return s;
}

void pg_servers_free(struct pg_servers *s)
{
	if (s == NULL)
		return;
	assert(TAILQ_EMPTY(&s->waiting));
	resolve_cancel(s->lookup);
	PQconninfoFree(s->option);
	free(s->names);
	free(s->addresses);
	free(s->ports);
	free(s);
}
