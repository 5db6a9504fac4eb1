/*
 * Opens a PostgreSQL connection without blocking, trying each address in turn.
 *
 *   start ──▶ resolve names ──▶ address 0 ──▶ address 1 … ──▶ done(NULL, why)
 *                                  └───────────┴──▶ done(connection)
 *
 * libpq gets one address at a time, together with its host name, which certificates are checked
 * against. libpq's own connect_timeout has no effect on PQconnectPoll().
 */
#include "metadb/pg/connect.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metadb/pg/timeout.h"
#include "proto/base/log.h"

constexpr int PARAMS_MAX = PG_PARAMS_OF_URL + 14;
constexpr int TIMEOUT_MAX_MS = 600000;
constexpr int LOOKUP_MS = 500; /* the wait for DNS if addresses are known */

struct pg_connect {
	struct loop *loop;
	struct pg_servers *servers;
	void (*done)(void *arg, PGconn *pg, const char *why);
	void *arg;
	struct pg_connect_options options;
	struct pg_lookup lookup;
	struct deferred start_attempts;
	struct pg_timeout timeout;
	unsigned count, next;
	struct pg_address address[PG_ADDRESSES_MAX];
	PGconn *pg;	   /* to address[next − 1] */
	PGconn *read_only; /* the result, unless a later address is writable */
	struct pg_address chosen;
	struct watch watch;
	bool watching;
	char why[512];
};

static void try_next(struct pg_connect *c);

static void append_error(struct pg_connect *c, const char *text)
{
	size_t len = strlen(c->why);

	snprintf(c->why + len, sizeof(c->why) - len, "%s%s", len == 0 ? "" : "; ", text);
	for (char *p = c->why; *p != '\0'; p++)
		if (*p == '\n' || *p == '\t')
			*p = ' ';
}

static void unwatch(struct pg_connect *c)
{
	if (c->watching)
		watch_fini(&c->watch);
	c->watching = false;
}

static void close_attempt(struct pg_connect *c)
{
	unwatch(c);
	pg_timeout_stop(&c->timeout);
	if (c->pg != NULL)
		PQfinish(c->pg);
	c->pg = NULL;
}

static void on_attempt_failed(struct pg_connect *c)
{
	char text[400];

	snprintf(text, sizeof(text), "%s",
		 c->pg == NULL ? "out of memory" : PQerrorMessage(c->pg));
	text[strcspn(text, "\n")] = '\0';
	append_error(c, text);
	close_attempt(c);
	try_next(c);
}

static bool is_read_only_primary(const struct pg_connect *c, const PGconn *pg)
{
	const char *value = PQparameterStatus(pg, "default_transaction_read_only");

	return !c->options.standby && c->options.only_server == 0 &&
	       pg_servers_option(c->servers, "target_session_attrs") == NULL && value != NULL &&
	       strcmp(value, "on") == 0;
}

static void on_attempt_succeeded(struct pg_connect *c)
{
	PGconn *pg = c->pg;
	bool read_only = is_read_only_primary(c, pg);

	c->pg = NULL;
	close_attempt(c);
	if (c->read_only == NULL || !read_only)
		c->chosen = c->address[c->next - 1];
	if (read_only) {
		if (c->read_only == NULL)
			c->read_only = pg;
		else
			PQfinish(pg);
		try_next(c);
		return;
	}
	pg_connect_stop(c);
	if (c->options.only_server == 0)
		pg_servers_prefer(c->servers, &c->chosen);
	c->done(c->arg, pg, "connected");
}

static void on_socket(void *arg, int ready);

/* The descriptor may change after each step. */
static void watch_for(struct pg_connect *c, int what)
{
	watch_init(&c->watch, c->loop, PQsocket(c->pg), on_socket, c);
	c->watching = true;
	watch_want(&c->watch, what);
}

static void on_socket(void *arg, int)
{
	struct pg_connect *c = arg;

	unwatch(c); /* libpq may close the descriptor */
	switch (PQconnectPoll(c->pg)) {
	case PGRES_POLLING_READING:
		watch_for(c, WATCH_READ);
		break;
	case PGRES_POLLING_WRITING:
		watch_for(c, WATCH_WRITE);
		break;
	case PGRES_POLLING_OK:
		on_attempt_succeeded(c);
		break;
	default:
		on_attempt_failed(c);
	}
}

static int64_t timeout_ms(const struct pg_connect *c)
{
	const char *text = pg_servers_option(c->servers, "connect_timeout");
	int64_t seconds = text == NULL ? 0 : strtoll(text, NULL, 10);

	if (seconds <= 0)
		return c->options.timeout_ms;
	return seconds > TIMEOUT_MAX_MS / 1000 ? TIMEOUT_MAX_MS : seconds * 1000;
}

static void add(const char **key, const char **value, unsigned *n, const char *k, const char *v)
{
	assert(*n < PARAMS_MAX);
	key[*n] = k;
	value[(*n)++] = v;
}

/* If an option is given twice, the last one counts. */
static PGconn *start(struct pg_connect *c, const struct pg_address *a)
{
	const char *key[PARAMS_MAX + 1] = {NULL};
	const char *value[PARAMS_MAX + 1] = {NULL};
	const char *theirs = pg_servers_option(c->servers, "options");
	char settings[1024], name[128];
	unsigned n = 0;

	/* Keeps firewalls from dropping idle connections, and finds those that are dead. */
	add(key, value, &n, "keepalives_idle", "30");
	add(key, value, &n, "keepalives_interval", "10");
	add(key, value, &n, "keepalives_count", "3");
	if (c->options.standby && pg_servers_count(c->servers) > 1)
		add(key, value, &n, "target_session_attrs", "standby");
	else if (!c->options.standby && (c->count > 1 || pg_servers_count(c->servers) > 1))
		add(key, value, &n, "target_session_attrs", "primary");
	n += pg_servers_options(c->servers, key + n, value + n, PG_PARAMS_OF_URL);
	if (c->options.only_server != 0)
		add(key, value, &n, "target_session_attrs", "any");
	snprintf(name, sizeof(name), "%s " PACKHOUSE_VERSION, c->options.name);
	add(key, value, &n, "fallback_application_name", name);
	add(key, value, &n, "client_encoding", "UTF8");
	if (a->host != NULL)
		add(key, value, &n, "host", a->host);
	if (a->numeric[0] != '\0')
		add(key, value, &n, "hostaddr", a->numeric);
	if (a->port != NULL)
		add(key, value, &n, "port", a->port);
	if (c->options.settings != NULL) {
		snprintf(settings, sizeof(settings), "%s %s", c->options.settings,
			 theirs == NULL ? "" : theirs);
		add(key, value, &n, "options", settings);
	}
	return PQconnectStartParams(key, value, 0);
}

static void try_next(struct pg_connect *c)
{
	PGconn *read_only = c->read_only;

	while (c->next < c->count) {
		const struct pg_address *a = &c->address[c->next++];

		if (c->options.only_server != 0 ? a->server != c->options.only_server - 1
						: a->avoided && read_only != NULL)
			continue;
		c->pg = start(c, a);
		if (c->pg != NULL && PQstatus(c->pg) != CONNECTION_BAD) {
			pg_timeout_start(&c->timeout, timeout_ms(c));
			watch_for(c, WATCH_WRITE);
			return;
		}
		append_error(c, c->pg == NULL ? "out of memory" : PQerrorMessage(c->pg));
		close_attempt(c);
	}
	if (c->count == 0)
		append_error(c, c->options.standby
					? "cannot resolve the host name of the standby"
					: "cannot resolve the host in database.url");
	c->read_only = NULL;
	c->done(c->arg, read_only, c->why);
}

static void on_addresses_ready(void *arg)
{
	struct pg_connect *c = arg;

	pg_servers_cancel(c->servers, &c->lookup);
	pg_timeout_stop(&c->timeout);
	c->count = pg_servers_list(c->servers, c->address);
	try_next(c);
}

static void on_timeout(void *arg)
{
	struct pg_connect *c = arg;
	char text[300];

	if (c->pg == NULL) { /* still resolving: use the last known addresses */
		append_error(c, "timed out resolving host names");
		on_addresses_ready(c);
		return;
	}
	snprintf(text, sizeof(text), "%s%s%s: timed out while connecting",
		 c->address[c->next - 1].host == NULL ? "" : c->address[c->next - 1].host,
		 c->address[c->next - 1].numeric[0] == '\0' ? "" : " ",
		 c->address[c->next - 1].numeric);
	append_error(c, text);
	close_attempt(c);
	/* The rest are avoided too, and a standby may have been promoted meanwhile. */
	if (c->address[c->next - 1].avoided && !c->address[0].avoided &&
	    c->options.only_server == 0 && !c->options.standby)
		c->next = c->count;
	try_next(c);
}

void pg_connect_start(struct pg_connect *c, const struct pg_connect_options *o)
{
	unsigned known = pg_servers_list(c->servers, c->address);
	bool all_known = known >= (unsigned)pg_servers_count(c->servers);

	assert(c->pg == NULL && !c->lookup.waits && !c->start_attempts.queued);
	c->options = *o;
	c->count = c->next = 0;
	c->why[0] = '\0';
	if ((o->known_addresses && known > 0) || pg_servers_resolve(c->servers, &c->lookup))
		deferred_queue(&c->start_attempts);
	else
		pg_timeout_start(&c->timeout,
				 all_known ? MIN(LOOKUP_MS, timeout_ms(c)) : timeout_ms(c));
}

const struct pg_address *pg_connect_address(const struct pg_connect *c)
{
	return &c->chosen;
}

void pg_connect_stop(struct pg_connect *c)
{
	deferred_cancel(&c->start_attempts);
	pg_servers_cancel(c->servers, &c->lookup);
	close_attempt(c);
	PQfinish(c->read_only);
	c->read_only = NULL;
}

struct pg_connect *pg_connect_new(struct loop *l, struct pg_servers *servers,
				  void (*done)(void *arg, PGconn *pg, const char *why),
				  void *arg)
{
	struct pg_connect *c = xcalloc(1, sizeof(*c));

	c->loop = l;
	c->servers = servers;
	c->done = done;
	c->arg = arg;
	c->lookup = (struct pg_lookup){.done = on_addresses_ready, .arg = c};
	deferred_init(&c->start_attempts, l, on_addresses_ready, c);
	pg_timeout_init(&c->timeout, l, on_timeout, c);
	return c;
}

void pg_connect_free(struct pg_connect *c)
{
	if (c == NULL)
		return;
	pg_connect_stop(c);
	pg_timeout_fini(&c->timeout);
	free(c);
}
