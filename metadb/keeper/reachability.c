/*
 * Turns the state of the storage client into this keeper's report, which
 * storage/reachability.sql combines with those of the others. A host is an IP address
 * here, so that the result does not depend on how an operator has labeled the nodes.
 */
#include "metadb/keeper/reachability.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <sys/utsname.h>

#include "metadb/core/query.h"
#include "metadb/keeper/keeper.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"
#include "storage/client/client.h"

/* Keepers notice a change at different moments, so they disagree for a few seconds. */
#define SETTLE_MS (settings()->keeper_heartbeat_timeout * 2 / 3)

struct report {
	uint16_t *unreached, *local;
	size_t unreached_count, local_count;
	bool cut_off;
};

/* Returns the addresses of this host as the keys of an object. */
static json_t *list_own_addresses(struct arena *a)
{
	json_t *set = arena_own_json(a, json_object());
	char text[ADDRESS_HOST_MAX];
	struct ifaddrs *all;

	if (getifaddrs(&all) < 0)
		return set;
	for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
		int family = i->ifa_addr != NULL ? i->ifa_addr->sa_family : AF_UNSPEC;
		socklen_t len = family == AF_INET ? sizeof(struct sockaddr_in)
						  : sizeof(struct sockaddr_in6);

		if ((family == AF_INET || family == AF_INET6) &&
		    getnameinfo(i->ifa_addr, len, text, sizeof(text), NULL, 0,
				NI_NUMERICHOST) == 0)
			json_object_set_new(set, text, json_true());
	}
	freeifaddrs(all);
	return set;
}

static struct report build_report(struct keeper *k, const struct cluster_view *view,
				  struct arena *a)
{
	size_t bytes = (view->node_count + 1) * sizeof(uint16_t), lost_hosts;
	struct report r = {.unreached = arena_alloc(a, bytes), .local = arena_alloc(a, bytes)};
	json_t *own = list_own_addresses(a), *hosts = arena_own_json(a, json_object());
	json_t *hosts_up = arena_own_json(a, json_object());

	for (size_t i = 0; i < view->node_count; i++) {
		const struct cluster_node *n = &view->node[i];
		int64_t *since_ms = &k->reach.down_since_ms[n->id];
		bool up = store_node_up(k->cluster.store, n->id);
		struct address at;

		if (up || *since_ms == 0)
			*since_ms = up ? 0 : clock_now_ms();
		else if (clock_now_ms() - *since_ms >= SETTLE_MS)
			r.unreached[r.unreached_count++] = n->id;
		if (address_parse(n->control, &at) < 0)
			continue;
		if (json_object_get(own, at.host) != NULL)
			r.local[r.local_count++] = n->id;
		if (n->counts)
			json_object_set_new(hosts, at.host, json_true());
		if (n->counts && up)
			json_object_set_new(hosts_up, at.host, json_true());
	}
	lost_hosts = json_object_size(hosts) - json_object_size(hosts_up);
	r.cut_off = lost_hosts > 1 && lost_hosts > json_object_size(hosts_up);
	return r;
}

static void apply_result(struct reachability *r, const char *details, bool yields)
{
	bool settled;

	if (*details == '\0' || r->missed_since_ms == 0)
		r->missed_since_ms = *details == '\0' ? 0 : clock_now_ms();
	settled = *details != '\0' && clock_now_ms() - r->missed_since_ms >= SETTLE_MS;
	problem_set(PROBLEM_DAEMON_UNREACHABLE, settled ? details : NULL);
	yields = yields && settled;
	if (yields && !r->yields)
		log_warn("pausing cluster jobs: another keeper reaches more storage daemons",
			 NULL);
	else if (!yields && r->yields)
		log_info("resuming cluster jobs", NULL);
	r->yields = yields;
}

static int await_send(struct keeper *k, struct arena *a, const struct report *r)
{
	struct utsname host = {};
	json_t *row;
	int rc;

	(void)uname(&host);
	rc = await_db_object(
		k->db, a,
		DB_WRITE("SELECT * FROM keeper_report_reach($1 * interval '1 millisecond', "
			 "$2, $3, $4, $5, $6)",
			 settings()->keeper_heartbeat_timeout, k->lease.incarnation,
			 host.nodename, db_int4s(r->unreached, r->unreached_count),
			 db_int4s(r->local, r->local_count), r->cut_off),
		&row);
	if (rc < 0)
		return rc;
	apply_result(&k->reach, row_text(row, "details"), row_bool(row, "yields"));
	return 0;
}

int await_reachability_report(struct keeper *k)
{
	const struct cluster_view *view = map_watch_view(k->cluster.map);
	struct report report;
	struct arena *a;
	int rc = 0;

	if (view == NULL)
		return 0;
	if (k->reach.down_since_ms == NULL) {
		k->reach.down_since_ms = xcalloc(UINT16_MAX + 1, sizeof(int64_t));
		k->reach.started_ms = clock_now_ms();
	}
	a = arena_new();
	report = build_report(k, view, a);
	/* An earlier report would vouch for nodes that have never responded. */
	if (clock_now_ms() - k->reach.started_ms > SETTLE_MS)
		rc = await_send(k, a, &report);
	arena_free(a);
	return rc;
}
