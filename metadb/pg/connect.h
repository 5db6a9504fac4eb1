/*
 * Opens a connection by trying the addresses in database.url in turn, each with its own
 * timeout. If there are several, standbys are refused, and a read-only primary is accepted only
 * if no server is writable. Loop thread only.
 */
#pragma once

#include <libpq-fe.h>

#include "metadb/pg/servers.h"

struct pg_connect_options {
	const char *name;     /* application_name, to which the version is appended */
	const char *settings; /* "-c name=value …", or NULL */
	int64_t timeout_ms;   /* per address; connect_timeout in the URL overrides it */
	bool known_addresses; /* skip DNS if addresses are already known */
	bool standby;	      /* of several servers, accept only one that is in recovery */
	int only_server;      /* if not 0: the server, counted from 1, to accept in any role */
};

struct pg_connect;

/* done() gets the connection, or NULL and the reasons. It is called from the event loop. */
struct pg_connect *pg_connect_new(struct loop *l, struct pg_servers *servers,
				  void (*done)(void *arg, PGconn *pg, const char *why),
				  void *arg);
void pg_connect_free(struct pg_connect *c);
/* The strings in the options are not copied. */
void pg_connect_start(struct pg_connect *c, const struct pg_connect_options *o);
/* Cancels the attempt, so that done() is not called. Harmless if none was started. */
void pg_connect_stop(struct pg_connect *c);
/* The address of the last successful attempt. */
const struct pg_address *pg_connect_address(const struct pg_connect *c);
