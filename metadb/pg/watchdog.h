/*
 * Detects a server that has stopped answering: it hangs or is cut off from the network, while
 * its sockets seem to be fine.
 *
 * If jobs run and no answer has come for a fifth of database.stall_timeout, the watchdog sends
 * "SELECT 1" on a connection of its own, so that a slow statement is not mistaken for a dead
 * server. If nothing answers within the rest of that time, it calls on_silent. Not for a
 * pgbouncer, which lets the probe wait behind long statements of others. Loop thread only.
 */
#pragma once

#include "metadb/pg/conn.h"

struct pg_watchdog;

/* on_silent is called from the event loop. */
struct pg_watchdog *pg_watchdog_new(struct loop *l, const struct pg_conn_options *o,
				    struct pg_servers *servers, void (*on_silent)(void *arg),
				    void *arg);
void pg_watchdog_free(struct pg_watchdog *s);

/* A job was sent; it is over, by an answer or because its connection was closed. */
void pg_watchdog_begin(struct pg_watchdog *s);
void pg_watchdog_end(struct pg_watchdog *s, bool answered);
/* True while the probe is outstanding and nothing else has been answered. */
bool pg_watchdog_suspects(const struct pg_watchdog *s);
