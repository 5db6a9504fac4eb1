/*
 * Each probe sends and receives the size of a jumbo frame, because a network with a wrong MTU
 * passes handshakes and small queries. A server counts as failed when three probes in a row are
 * missing, so a short overload takes no gateway out of its load balancer.
 */
#include "metadb/problems/database_probe.h"

#include <stdlib.h>

#include "metadb/core/metadb_private.h"
#include "metadb/pg/poller.h"
#include "proto/settings/settings.h"

#define PROBE_MS peer_timeout_ms(5000)
#define VALID_MS peer_timeout_ms(16000)
#define REPLY_MS                                                                    \
	peer_timeout_ms(7500) /* the life of a reply, in the database and then here \
			       */

struct database_probe {
	struct pg_router *router;
	struct poller *primary, *standby;
	bool healthy, asks;
	/* When each result expires. */
	int64_t primary_ms, standby_ms, commits_ms, healthy_gateway_ms;
};

static const char padding[9000];

static void bind_primary(void *arg, struct arena *a, struct pg_stmt *stmt)
{
	const struct database_probe *p = arg;

	pg_stmt_init(stmt, a, "SELECT *, $1 FROM gateway_probe($2, $3, $4 * interval '1 ms')");
	pg_bind_bytes(stmt, padding, sizeof(padding));
	pg_bind_bool(stmt, p->healthy);
	pg_bind_bool(stmt, p->asks);
	pg_bind_int4(stmt, REPLY_MS);
}

static int read_primary(void *arg, struct pg_rows *rows)
{
	struct database_probe *p = arg;

	p->primary_ms = clock_now_ms() + VALID_MS;
	if (pg_bool(rows, 0, 0))
		p->commits_ms = p->primary_ms;
	if (pg_bool(rows, 0, 1))
		p->healthy_gateway_ms = clock_now_ms() + REPLY_MS;
	return 0;
}

static void bind_standby(void *, struct arena *a, struct pg_stmt *stmt)
{
	pg_stmt_init(stmt, a, "SELECT $1::bytea");
	pg_bind_bytes(stmt, padding, sizeof(padding));
}

static int read_standby(void *arg, struct pg_rows *)
{
	((struct database_probe *)arg)->standby_ms = clock_now_ms() + VALID_MS;
	return 0;
}

static int64_t pause_ms(void *)
{
	return PROBE_MS;
}

struct database_probe *database_probe_new(struct metadb *db)
{
	static const struct poller_kind primary = {
		"the primary", 1, bind_primary, read_primary, pause_ms, POLL_PRIMARY, PG_READ};
	static const struct poller_kind standby = {
		"the standby", 1, bind_standby, read_standby, pause_ms, POLL_STANDBY, PG_READ};
	struct database_probe *p = xcalloc(1, sizeof(*p));

	p->router = &db->router;
	p->primary = poller_new(db->loop, p->router, &primary, p);
	if (p->router->standby != NULL)
		p->standby = poller_new(db->loop, p->router, &standby, p);
	return p;
}

void database_probe_free(struct database_probe *p)
{
	poller_free(p->primary);
	poller_free(p->standby);
	free(p);
}

void database_probe_set_health(struct database_probe *p, bool healthy, bool asks)
{
	p->healthy = healthy;
	p->asks = asks;
}

struct database_health database_probe_result(const struct database_probe *p)
{
	const struct pg_router *r = p->router;
	int64_t now = clock_now_ms();
	bool primary = now < p->primary_ms && !pg_pool_unreachable(r->primary);

	return (struct database_health){
		.reads = pg_router_reader(r) == r->primary ? primary : now < p->standby_ms,
		.primary = primary,
		.commits = primary && now < p->commits_ms,
		.healthy_gateway = now < p->healthy_gateway_ms};
}
