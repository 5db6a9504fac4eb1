/*
 * A gateway is healthy if all its workers can serve pushes. That follows from database probes
 * and storage pings, never from requests, so it does not change when the traffic stops.
 *
 * A fault is a gateway's own only while another gateway is known to be healthy. Healthy
 * gateways say so through the storage daemons and through the database, so either path is
 * enough. Such a report expires sooner than OWN_FAULT_MS. The last gateway to fail therefore
 * never blames itself, and the others stop doing so.
 */
#include "gateway/process/health.h"

#include <time.h>

#include "gateway/http/conn.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/key_watch.h"
#include "metadb/problems/database_probe.h"
#include "proto/problems/problems.h"
#include "storage/client/client.h"

#define UPDATE_VALID_MS peer_timeout_ms(10000)
#define ASK_MS		peer_timeout_ms(5000)
#define OWN_FAULT_MS	peer_timeout_ms(20000)

enum fault_kind { PUSHES, PULLS, OWN, FAULT_KINDS };

/* In shared memory. The faults are string literals, whose addresses survive fork(). */
static struct worker_health {
	_Atomic int64_t expires_ms;
	const char *_Atomic fault[FAULT_KINDS];
} *shared;
static unsigned worker_count;

void health_setup(unsigned workers)
{
	shared = shared_memory_new(workers * sizeof(*shared));
	worker_count = workers;
}

static const char *first_fault(enum fault_kind kind, const char *if_expired)
{
	const char *fault = NULL;

	for (unsigned i = 0; i < worker_count && fault == NULL; i++)
		fault = clock_now_ms() < shared[i].expires_ms ? shared[i].fault[kind]
							      : if_expired;
	return fault;
}

const char *health_push_fault(void)
{
	return first_fault(PUSHES, "a worker is not responding");
}

const char *health_pull_fault(void)
{
	return first_fault(PULLS, "a worker is not responding");
}

const char *health_own_fault(void)
{
	return first_fault(OWN, NULL);
}

static const char *find_push_fault(const struct worker *w, struct database_health db,
				   bool ready)
{
	if (at_second_site(w))
		return "a second site is read-only";
	if (!db.primary)
		return "the primary database is unreachable";
	if (!db.commits)
		return "the database cannot commit";
	if (store_client_reach(w->store) != STORE_REACH_WRITES)
		return "too few storage daemons are reachable";
	return ready ? NULL : "a worker is not ready";
}

static const char *find_pull_fault(const struct worker *w, struct database_health db)
{
	if (!db.reads || !metadb_up(w->metadb, NULL))
		return "the database is unreachable";
	if (key_watch_signer(w->keys, time(NULL)) == NULL)
		return "there is no token signing key";
	if (w->bucket == NULL && store_client_reach(w->store) == STORE_REACH_NONE)
		return "too few storage daemons are reachable";
	return NULL;
}

void health_update(const struct worker *w, struct database_probe *probe, bool ready)
{
	static int64_t since_ms; /* the start of the fault, or 0 */
	struct database_health db = database_probe_result(probe);
	struct worker_health *self = &shared[w->index - 1];
	int64_t now = clock_now_ms(), lasted_ms;
	const char *fault;
	char detail[128] = "";
	bool own;

	self->fault[PUSHES] = find_push_fault(w, db, ready);
	self->fault[PULLS] = find_pull_fault(w, db);
	self->expires_ms = now + UPDATE_VALID_MS;
	fault = health_push_fault();
	if (fault == NULL || at_second_site(w) || http_server_draining(w->server))
		since_ms = 0;
	else if (since_ms == 0)
		since_ms = now;
	lasted_ms = since_ms == 0 ? 0 : now - since_ms;
	store_client_set_healthy(w->store, fault == NULL);
	database_probe_set_health(probe, fault == NULL, lasted_ms > ASK_MS);

	own = fault != NULL && lasted_ms > OWN_FAULT_MS &&
	      (db.healthy_gateway || store_client_knows_healthy_gateway(w->store));
	self->fault[OWN] = own ? fault : NULL;
	if (own)
		snprintf(detail, sizeof(detail), "cannot serve pushes: %s", fault);
	problem_set(PROBLEM_GATEWAY_CUT_OFF, detail);
}
