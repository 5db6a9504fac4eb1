/*
 * Tests a gateway worker's database connections every few seconds, also while it has no
 * requests. Loop thread only.
 */
#pragma once

#include "metadb/core/metadb.h"

struct database_probe;

struct database_health {
	bool reads;	      /* the server that serves pulls responds */
	bool primary;	      /* the primary responds */
	bool commits;	      /* and nothing keeps it from committing */
	bool healthy_gateway; /* one has responded to `asks` in the last 15 seconds */
};

struct database_probe *database_probe_new(struct metadb *db);
void database_probe_free(struct database_probe *p);

/* Sets what the next probes say: whether this gateway is healthy, or asks if another one is. */
void database_probe_set_health(struct database_probe *p, bool healthy, bool asks);
struct database_health database_probe_result(const struct database_probe *p);
