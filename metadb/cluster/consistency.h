/*
 * Consistency checks within the database, and the server's settings: the part of
 * `packhouse-metadb check` that asks PostgreSQL. Reads only. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"

struct row_check {
	const char *name; /* the finding, e.g. "blob_of_a_dead_instance" */
	int64_t count;	  /* 0: nothing is wrong */
};
#define ROW_CHECKS_MAX 40

/* How much database.serving_role lacks of what gateways and keepers need; "": of whom we are.
 */
int await_privileges_lacking(struct metadb *db, const char *serving_role,
			     int64_t *out) MUST_CHECK;

/* Runs all checks; the number of checks. */
int await_row_checks(struct metadb *db, struct row_check out[ROW_CHECKS_MAX]) MUST_CHECK;

/* The first 100 rows of identity/leftover_access.sql. */
int await_leftover_access(struct metadb *db, struct arena *a, struct db_page *out) MUST_CHECK;

struct server_state {
	bool fsync;
	bool full_page_writes;
	bool synchronous_standby; /* one is named */
	bool adopted;
	bool behind; /* why it is not adopted: it was restored from a backup */
	int64_t epoch;
	int64_t replicas;
	int64_t under_replicated; /* partitions with missing replicas */
};
int await_server_state(struct metadb *db, struct server_state *out) MUST_CHECK;

/* The comparisons that a live keeper still has to run because an operator has adopted this
 * server: one to repair each entry of the work list, and one to confirm the repair. Entries
 * that have failed repeatedly do not count. */
int await_adoption_backlog(struct metadb *db) MUST_CHECK;
