/*
 * Placement for daemons that report their host (storage.host), and may move to another one.
 *
 * Upgrading a Kubernetes cluster renames every host, and daemons share hosts meanwhile. The
 * planner therefore sees no names, but *host groups*: daemons that count as being on one host.
 * A group is identified by the ID of one of its members.
 */
#pragma once

#include "metadb/cluster/layout.h"

/*
 * Updates each node's `host_group`, and returns true if one has changed. A daemon that has been
 * on its host for `settle_ms` is grouped with the others that have. One that moved recently or
 * is unreachable stays in its group, and a new one joins that of its host at once.
 */
bool layout_group_hosts(struct layout *l, int64_t settle_ms, struct arena *a);
int await_host_groups_store(struct metadb *db, const struct layout *l,
			    struct arena *a) MUST_CHECK;

/* What the loss of a current host would take from the current map; one line per host. */
struct host_risks {
	const char *all_replicas, *write_quorum;
	unsigned hosts; /* reported by daemons that are not out */
};
struct host_risks layout_host_risks(const struct layout *l, struct arena *a);
