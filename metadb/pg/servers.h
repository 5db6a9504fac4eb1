/*
 * The servers that database.url names, and their addresses.
 *
 * Host names are resolved for each new connection, because they change when a server is
 * replaced. This happens on a thread, so that a slow DNS does not stop the event loop.
 * Concurrent requests share one lookup. If a name cannot be resolved, its last addresses are
 * used. Loop thread only.
 */
#pragma once

#include <sys/queue.h>

#include "proto/async/loop.h"
#include "proto/base/address.h"

#define PG_SERVERS_MAX	 16
#define PG_ADDRESSES_MAX 32
#define PG_ADDRESS_TEXT	 ADDRESS_HOST_MAX
#define PG_PARAMS_OF_URL 64

struct pg_address {
	const char *host; /* as in database.url, for certificates; NULL: libpq's default */
	const char *port; /* NULL: libpq's default */
	char numeric[PG_ADDRESS_TEXT]; /* empty: a Unix socket, or libpq's default */
	int server;		       /* its index in the URL */
	bool avoided;		       /* it is silent, or a former primary */
};

/* A request that waits for a lookup. */
struct pg_lookup {
	void (*done)(void *arg); /* called from the event loop */
	void *arg;
	bool waits;
	TAILQ_ENTRY(pg_lookup) link;
};

/* What the connections to one URL share for their messages. */
struct pg_endpoint {
	char address[256]; /* "HOST:PORT/DATABASE", quoted for the log */
	int64_t unprepared_ms,
		no_settings_ms; /* when session.c last found each fallback, or 0 */
};

struct pg_pool;
struct pg_servers;

struct pg_servers *pg_servers_new(struct loop *l, const char *url);
void pg_servers_free(struct pg_servers *s);
struct pg_endpoint *pg_servers_endpoint(struct pg_servers *s);
/* Returns the address of a pool's endpoint. */
const char *pg_pool_address(const struct pg_pool *p);

/* True: no name has to be resolved. Otherwise done() is called when the lookup ends. */
bool pg_servers_resolve(struct pg_servers *s, struct pg_lookup *w);
void pg_servers_cancel(struct pg_servers *s, struct pg_lookup *w);

/* The number of servers in the URL, including those without known addresses. */
int pg_servers_count(const struct pg_servers *s);
/* "HOST:PORT", for messages. */
const char *pg_servers_name(const struct pg_servers *s, int server);
/* The addresses to try: the one that worked last comes first, and the avoided ones last.
 * Returns their number. */
unsigned pg_servers_list(const struct pg_servers *s,
			 struct pg_address address[static PG_ADDRESSES_MAX]);
void pg_servers_prefer(struct pg_servers *s, const struct pg_address *a);
void pg_servers_avoid(struct pg_servers *s, int server, bool avoid);
/* Avoids one address, until another is rejected or its server is no longer avoided. */
void pg_servers_reject(struct pg_servers *s, const struct pg_address *a);
/* Returns a connection string for one address. The caller frees it. */
char *pg_servers_url(const struct pg_servers *s, const struct pg_address *a);

/* An option of database.url, or NULL. */
const char *pg_servers_option(const struct pg_servers *s, const char *key);
/* All options except hosts, addresses and ports, for PQconnectStartParams(); returns their
 * number. */
unsigned pg_servers_options(const struct pg_servers *s, const char **key, const char **value,
			    unsigned max);
